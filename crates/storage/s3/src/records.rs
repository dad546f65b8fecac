//! Reads and writes the vault's records, with S3's errors.
//!
//! A record is the vault's entry for an object, with its headers. Buckets and uploads in parts have records too: empty
//! objects with internal names. Records are read from this machine's index, which lacks the latest writes of other
//! machines until it catches up.

use std::sync::Arc;

use iono_storage::{Condition, Effect, Vault, Write, WriteError};
use iono_vault::{Change, Object, ObjectName};
use s3s::S3Result;

use crate::errors::{failed, missing, not_written};

/// How often a write that shares the slices of other objects is tried, while these are replaced or compacted.
pub(crate) const SHARING_ATTEMPTS: usize = 5;

/// An object as this machine's index has it.
pub(crate) async fn local(vault: &Vault, name: &ObjectName) -> S3Result<Option<Object>> {
    vault.object(name).await.map_err(failed)
}

/// The record of a bucket or an upload, as the last write of any client has left it.
pub(crate) async fn current(vault: &Vault, name: &ObjectName) -> S3Result<Object> {
    vault.catch_up().await.map_err(failed)?;
    local(vault, name).await?.ok_or_else(|| missing(name))
}

/// A record that may be out of date. It serves to refuse an upload before its body, and the commit checks again.
pub(crate) async fn cached(vault: &Vault, name: &ObjectName) -> S3Result<Object> {
    match local(vault, name).await? {
        Some(object) => Ok(object),
        None => current(vault, name).await,
    }
}

/// A write that fails unless this record of a bucket or an upload exists.
pub(crate) fn write_in(record: ObjectName) -> Write {
    let mut write = Write::default();
    write.require(Condition::Exists(record));
    write
}

pub(crate) async fn commit(vault: &Arc<Vault>, write: Write) -> S3Result<Vec<Effect>> {
    vault.write_with_effects(write).await.map_err(not_written)
}

/// Sets or removes one header of a bucket, and keeps all else of its record.
pub(crate) async fn set_header(
    vault: &Arc<Vault>,
    name: &ObjectName,
    header: &str,
    value: Option<String>,
) -> S3Result {
    for _ in 0..SHARING_ATTEMPTS {
        let mut record = current(vault, name).await?;
        let mut write = Write::default();
        write.require(Condition::Matches(name.clone(), record.etag.clone()));
        record.headers.remove(header);
        record.headers.extend(value.clone().map(|value| (header.to_owned(), value)));
        // No client sees a bucket's ETag. Changing it makes a concurrent change of another setting fail its condition
        // and read the record again, so that it cannot undo this change.
        record.etag = format!("{:016x}", rand::random::<u64>());
        write.change(Change::Put(name.clone(), record));
        match vault.write(write).await {
            // The record has changed meanwhile, so it is read again.
            Err(WriteError::Unmet(_)) => {}
            outcome => return outcome.map_err(not_written),
        }
    }
    Err(not_written(WriteError::Freed))
}
