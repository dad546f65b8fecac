//! The work on a vault that goes with a change. The change does not depend on it, so a failure is only a warning.

use std::sync::Arc;

use iono_storage::{ObjectName, Vault, Versioning};

use crate::output::Output;

/// Does a bounded share of the vault's upkeep after a write: it merges small slices, compacts half-empty ones, or works
/// on a snapshot of the journal.
pub(crate) async fn collect_garbage(vault: &Arc<Vault>, output: &Output) {
    if let Err(failure) = vault.tidy().await {
        output.warn(&format!(
            "the objects are stored, but tidying the vault is left to the next put: {failure}"
        ));
    }
}

/// Removes what has expired by the buckets' S3 lifecycle rules. An upload does this for an owner who runs no S3 server.
pub(super) async fn expire(vault: &Arc<Vault>, output: &Output) {
    match iono_s3::expire(vault, vault.confirmed_time().await).await {
        Ok(0) => {}
        Ok(count) => {
            output.note(&format!("objects, versions and uploads that lifecycle rules have removed: {count}"));
            compact(vault, output).await;
        }
        Err(failure) => {
            output.warn(&format!("removing what has expired is left to the next put: {failure}"));
        }
    }
}

/// Tells the user if the bucket of a removed object has versioning, since its earlier versions go on costing rent.
pub(super) async fn note_kept_versions(vault: &Vault, removed: &ObjectName, output: &Output) {
    if let Some(bucket) = removed.bucket_record()
        && let Ok(Some(record)) = vault.object(&bucket).await
        && Versioning::of(&record) != Versioning::Off
    {
        output.note("the bucket keeps earlier versions, which cost rent until they expire or are removed");
    }
}

/// Rewrites the slices that a removal has left half empty.
pub(super) async fn compact(vault: &Arc<Vault>, output: &Output) {
    if let Err(failure) = vault.compact().await {
        output.warn(&format!("the objects are removed, but their slices were not compacted: {failure}"));
    }
}
