//! The operations of S3 that are served, and what they share. All others answer `NotImplemented`.

use std::sync::Arc;

use iono_storage::{Condition, Vault, Write};
use iono_vault::{Object, ObjectName};
use s3s::dto::*;
use s3s::{S3, S3Request, S3Response, S3Result, s3_error};

use crate::errors::{failed, missing, not_written};

pub(crate) struct Operations {
    pub(crate) vault: Arc<Vault>,
}

pub(crate) type Answer<T> = S3Result<S3Response<T>>;

pub(crate) fn name(bucket: &str, key: &str) -> S3Result<ObjectName> {
    ObjectName::new(bucket, "").map_err(|why| s3_error!(InvalidBucketName, "{why}"))?;
    ObjectName::new(bucket, key).map_err(|why| s3_error!(KeyTooLongError, "{why}"))
}

pub(crate) fn bucket_record(bucket: &str) -> S3Result<ObjectName> {
    name(bucket, "")?.bucket_record().ok_or_else(|| s3_error!(InvalidBucketName))
}

/// A write that needs this record of a bucket or an upload.
pub(crate) fn write_in(record: ObjectName) -> Write {
    let mut write = Write::default();
    write.require(Condition::Exists(record));
    write
}

/// Each object has one version.
pub(crate) fn require_no_version(version: Option<&str>) -> S3Result {
    match version {
        None | Some("null") => Ok(()),
        Some(_) => Err(s3_error!(InvalidArgument, "objects have no versions")),
    }
}

impl Operations {
    /// An object as the last write of any client has left it.
    pub(crate) async fn current(&self, name: &ObjectName) -> S3Result<Object> {
        self.vault.catch_up().await.map_err(failed)?;
        if let Some(object) = self.vault.object(name).await.map_err(failed)? {
            return Ok(object);
        }
        match name.bucket_record() {
            Some(bucket) if self.vault.object(&bucket).await.map_err(failed)?.is_none() => {
                Err(missing(&bucket))
            }
            _ => Err(missing(name)),
        }
    }

    /// A record that may be out of date, to refuse an upload before its body. The commit checks again.
    pub(crate) async fn cached(&self, name: &ObjectName) -> S3Result<Object> {
        match self.vault.object(name).await.map_err(failed)? {
            Some(object) => Ok(object),
            None => self.current(name).await,
        }
    }

    pub(crate) async fn commit(&self, write: Write) -> S3Result {
        self.vault.write(write).await.map_err(not_written)
    }
}

macro_rules! serve {
    ($($operation:ident($input:ty) -> $output:ty = $method:ident;)*) => {
        #[async_trait::async_trait]
        impl S3 for Operations {
            $(async fn $operation(&self, request: S3Request<$input>) -> Answer<$output> {
                self.$method(request).await
            })*
        }
    };
}

serve! {
    create_bucket(CreateBucketInput) -> CreateBucketOutput = add_bucket;
    delete_bucket(DeleteBucketInput) -> DeleteBucketOutput = remove_bucket;
    head_bucket(HeadBucketInput) -> HeadBucketOutput = find_bucket;
    get_bucket_location(GetBucketLocationInput) -> GetBucketLocationOutput = location;
    get_bucket_versioning(GetBucketVersioningInput) -> GetBucketVersioningOutput = versioning;
    list_buckets(ListBucketsInput) -> ListBucketsOutput = buckets;
    list_objects(ListObjectsInput) -> ListObjectsOutput = objects;
    list_objects_v2(ListObjectsV2Input) -> ListObjectsV2Output = objects_v2;
    list_object_versions(ListObjectVersionsInput) -> ListObjectVersionsOutput = versions;
    list_multipart_uploads(ListMultipartUploadsInput) -> ListMultipartUploadsOutput = uploads;
    list_parts(ListPartsInput) -> ListPartsOutput = parts;
    get_object(GetObjectInput) -> GetObjectOutput = get;
    head_object(HeadObjectInput) -> HeadObjectOutput = head;
    get_object_tagging(GetObjectTaggingInput) -> GetObjectTaggingOutput = tags;
    put_object(PutObjectInput) -> PutObjectOutput = put;
    copy_object(CopyObjectInput) -> CopyObjectOutput = copy;
    delete_object(DeleteObjectInput) -> DeleteObjectOutput = delete;
    delete_objects(DeleteObjectsInput) -> DeleteObjectsOutput = delete_many;
    create_multipart_upload(CreateMultipartUploadInput) -> CreateMultipartUploadOutput = begin;
    upload_part(UploadPartInput) -> UploadPartOutput = put_part;
    upload_part_copy(UploadPartCopyInput) -> UploadPartCopyOutput = copy_part;
    complete_multipart_upload(CompleteMultipartUploadInput) -> CompleteMultipartUploadOutput = complete;
    abort_multipart_upload(AbortMultipartUploadInput) -> AbortMultipartUploadOutput = abort;
}
