//! The names that buckets, objects and uploads have in the vault.

use iono_vault::ObjectName;
use s3s::{S3Result, s3_error};

/// The record of an upload has this name, followed by `BUCKET/KEY`, a zero byte and the upload's id.
pub(crate) const UPLOADS: &str = "/uploads/";
/// A part of an upload has this name, followed by `BUCKET/ID/NUMBER`.
pub(crate) const PARTS: &str = "/parts/";
/// The record of a limited key has this name, followed by its access key.
pub(crate) const KEYS: &str = "/s3-keys/";
/// The length of an upload's id.
pub(crate) const ID_BYTES: usize = 32;

pub(crate) fn object_name(bucket: &str, key: &str) -> S3Result<ObjectName> {
    // The bucket is checked alone first, because S3 has an error code for each of the two.
    ObjectName::new(bucket, "").map_err(|why| s3_error!(InvalidBucketName, "{why}"))?;
    ObjectName::new(bucket, key).map_err(|why| s3_error!(KeyTooLongError, "{why}"))
}

/// The name of the empty object that stands for a bucket.
pub(crate) fn bucket_record(bucket: &str) -> S3Result<ObjectName> {
    object_name(bucket, "")?.bucket_record().ok_or_else(|| s3_error!(InvalidBucketName))
}

/// One of the vault's own names, written with its leading slash.
pub(crate) fn internal_name(name: &str) -> ObjectName {
    ObjectName::internal(&name[1..])
}
