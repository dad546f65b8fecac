//! Buckets. Each is an empty object with an internal name.

use std::sync::Arc;

use iono_storage::{Condition, Listing, Vault, Version, Write, WriteError, now};
use iono_vault::{Change, Object, ObjectName};
use s3s::dto::{
    Bucket, CreateBucketInput, CreateBucketOutput, DeleteBucketInput, DeleteBucketOutput,
    GetBucketLocationInput, GetBucketLocationOutput, HeadBucketInput, HeadBucketOutput, ListBucketsInput,
    ListBucketsOutput,
};
use s3s::{S3Request, S3Response, s3_error};

use crate::HandlerResult;
use crate::errors::{failed, not_written};
use crate::headers::{owner, time};
use crate::names::{PARTS, UPLOADS, bucket_record, internal_name, object_name};
use crate::records::{self, write_in};
use crate::rights::Rights;

/// Largest number of buckets in a page.
const MAX_PAGE_SIZE: i32 = 10_000;

/// Creates a bucket. It succeeds for one that exists, as in S3's first region.
pub(crate) async fn create(
    vault: &Arc<Vault>,
    request: S3Request<CreateBucketInput>,
) -> HandlerResult<CreateBucketOutput> {
    let input = request.input;
    if input.object_lock_enabled_for_bucket == Some(true) {
        return Err(s3_error!(NotImplemented, "object locks are not supported"));
    }
    let record = bucket_record(&input.bucket)?;
    let mut write = Write::default();
    write.require(Condition::Absent(record.clone()));
    write.change(Change::Put(record, Object::empty(now())));
    match vault.write(write).await {
        Ok(()) | Err(WriteError::Unmet(_)) => Ok(S3Response::new(CreateBucketOutput {
            location: Some(format!("/{}", input.bucket)),
            bucket_arn: None,
        })),
        Err(failure) => Err(not_written(failure)),
    }
}

/// Removes an empty bucket, together with its unfinished uploads.
pub(crate) async fn delete(
    vault: &Arc<Vault>,
    request: S3Request<DeleteBucketInput>,
) -> HandlerResult<DeleteBucketOutput> {
    let bucket = request.input.bucket;
    let record = bucket_record(&bucket)?;
    let mut write = write_in(record.clone());
    write.require(Condition::Empty(object_name(&bucket, "")?));
    write.require(Condition::Empty(Version::folder_of(&bucket)));
    write.change(Change::Delete(record));
    write.change(Change::DeletePrefix(internal_name(&format!("{UPLOADS}{bucket}/"))));
    write.change(Change::DeletePrefix(internal_name(&format!("{PARTS}{bucket}/"))));
    records::commit(vault, write).await?;
    Ok(S3Response::new(DeleteBucketOutput {}))
}

pub(crate) async fn head(
    vault: &Vault,
    request: S3Request<HeadBucketInput>,
) -> HandlerResult<HeadBucketOutput> {
    default_if_exists(vault, &request.input.bucket).await
}

pub(crate) async fn location(
    vault: &Vault,
    request: S3Request<GetBucketLocationInput>,
) -> HandlerResult<GetBucketLocationOutput> {
    default_if_exists(vault, &request.input.bucket).await
}

pub(crate) async fn list(
    vault: &Vault,
    request: S3Request<ListBucketsInput>,
) -> HandlerResult<ListBucketsOutput> {
    let input = request.input;
    let record_of = |bucket: Option<&str>| [ObjectName::BUCKETS, bucket.unwrap_or_default()].concat();
    let bucket_of = |record: &str| record[ObjectName::BUCKETS.len()..].to_owned();
    let prefix = record_of(input.prefix.as_deref());
    let after = record_of(input.continuation_token.as_deref());
    let limit = input.max_buckets.unwrap_or(MAX_PAGE_SIZE).clamp(1, MAX_PAGE_SIZE) as usize;
    vault.catch_up().await.map_err(failed)?;
    let listing = Listing { prefix: &prefix, after: &after, limit, ..Listing::default() };
    let mut page = vault.page(listing).await.map_err(failed)?;
    // Only a limited key has rights in its request, and it sees no other bucket than its own.
    if let Some(rights) = request.extensions.get::<Rights>() {
        page.entries.retain(|entry| bucket_of(&entry.name.to_string()) == rights.scope.bucket());
        page.next = None;
    }
    let buckets = page.entries.iter().map(|entry| Bucket {
        name: Some(bucket_of(&entry.name.to_string())),
        creation_date: Some(time(entry.modified)),
        ..Bucket::default()
    });
    Ok(S3Response::new(ListBucketsOutput {
        buckets: Some(buckets.collect()),
        continuation_token: page.next.as_deref().map(bucket_of),
        owner: Some(owner()),
        prefix: input.prefix,
    }))
}

/// Gives the default response if the bucket exists, for settings that a bucket does not have, such as a region.
async fn default_if_exists<T: Default>(vault: &Vault, bucket: &str) -> HandlerResult<T> {
    records::current(vault, &bucket_record(bucket)?).await?;
    Ok(S3Response::new(T::default()))
}
