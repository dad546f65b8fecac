//! Buckets. Each is an empty object with an internal name.

use iono_storage::{Condition, Listing, Write, WriteError, now};
use iono_vault::{Change, Object, ObjectName};
use s3s::dto::{
    Bucket, CreateBucketInput, CreateBucketOutput, DeleteBucketInput, DeleteBucketOutput,
    GetBucketLocationInput, GetBucketLocationOutput, GetBucketVersioningInput, GetBucketVersioningOutput,
    HeadBucketInput, HeadBucketOutput, ListBucketsInput, ListBucketsOutput,
};
use s3s::{S3Request, S3Response, s3_error};

use crate::errors::{failed, not_written};
use crate::headers::time;
use crate::listings::owner;
use crate::multipart::internal;
use crate::names::{PARTS, UPLOADS};
use crate::operations::{Answer, Operations, bucket_record, name, write_in};

const MAX_BUCKETS: i32 = 10_000;

impl Operations {
    /// It succeeds for a bucket that exists, as in S3's first region.
    pub(crate) async fn add_bucket(
        &self,
        request: S3Request<CreateBucketInput>,
    ) -> Answer<CreateBucketOutput> {
        let (input, mut write) = (request.input, Write::default());
        if input.object_lock_enabled_for_bucket == Some(true) {
            return Err(s3_error!(NotImplemented, "object locks are not supported"));
        }
        let record = bucket_record(&input.bucket)?;
        write.require(Condition::Absent(record.clone()));
        write.change(Change::Put(record, Object::empty(now())));
        match self.vault.write(write).await {
            Ok(()) | Err(WriteError::Unmet(_)) => {
                Ok(S3Response::new(CreateBucketOutput { location: Some(format!("/{}", input.bucket)) }))
            }
            Err(failure) => Err(not_written(failure)),
        }
    }

    /// Its unfinished uploads go with it.
    pub(crate) async fn remove_bucket(
        &self,
        request: S3Request<DeleteBucketInput>,
    ) -> Answer<DeleteBucketOutput> {
        let bucket = request.input.bucket;
        let mut write = write_in(bucket_record(&bucket)?);
        write.require(Condition::Empty(name(&bucket, "")?));
        write.change(Change::Delete(bucket_record(&bucket)?));
        for kind in [UPLOADS, PARTS] {
            write.change(Change::DeletePrefix(internal(&format!("{kind}{bucket}/"))));
        }
        self.commit(write).await.map(|()| S3Response::new(DeleteBucketOutput {}))
    }

    pub(crate) async fn find_bucket(&self, request: S3Request<HeadBucketInput>) -> Answer<HeadBucketOutput> {
        self.exists(&request.input.bucket).await
    }

    pub(crate) async fn location(
        &self,
        request: S3Request<GetBucketLocationInput>,
    ) -> Answer<GetBucketLocationOutput> {
        self.exists(&request.input.bucket).await
    }

    pub(crate) async fn versioning(
        &self,
        request: S3Request<GetBucketVersioningInput>,
    ) -> Answer<GetBucketVersioningOutput> {
        self.exists(&request.input.bucket).await
    }

    pub(crate) async fn buckets(&self, request: S3Request<ListBucketsInput>) -> Answer<ListBucketsOutput> {
        let (input, start) = (request.input, ObjectName::BUCKETS);
        let [prefix, after] = [&input.prefix, &input.continuation_token]
            .map(|text| [start, text.as_deref().unwrap_or_default()].concat());
        let limit = input.max_buckets.unwrap_or(MAX_BUCKETS).clamp(1, MAX_BUCKETS) as usize;
        self.vault.catch_up().await.map_err(failed)?;
        let listing = Listing { prefix: &prefix, after: &after, limit, ..Listing::default() };
        let page = self.vault.page(listing).await.map_err(failed)?;
        let buckets = page.entries.iter().map(|entry| Bucket {
            name: Some(entry.name.to_string().split_off(start.len())),
            creation_date: time(entry.modified),
            bucket_region: None,
        });
        Ok(S3Response::new(ListBucketsOutput {
            buckets: Some(buckets.collect()),
            continuation_token: page.next.map(|mut next| next.split_off(start.len())),
            owner: owner(),
            prefix: input.prefix,
        }))
    }

    async fn exists<T: Default>(&self, bucket: &str) -> Answer<T> {
        self.current(&bucket_record(bucket)?).await.map(|_| S3Response::new(T::default()))
    }
}
