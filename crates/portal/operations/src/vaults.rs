//! The key's vaults. Requests need a permission of their own to use them, since a vault's data is outside of the shared
//! folder, and its fund pays for storage without counting against the spending limit.

use std::sync::Arc;

use iono_buckets::{CopyObserver, VaultBuckets};
use iono_client::{Level, Result};
use iono_jobs::Buckets;
use iono_storage::{Access, Vault};

use crate::feed::{Feed, JobEvent};
use crate::operations::Operations;

/// The vault of a request that names none.
pub(crate) const DEFAULT_VAULT: &str = "default";

impl Operations {
    /// Opens a vault for the snapshots of leases, if requests may use vaults.
    pub(crate) async fn open_vault(&self, name: Option<&str>) -> Result<Arc<Vault>> {
        self.local_access.require_vaults("snapshot")?;
        let access = Access { name: name.unwrap_or(DEFAULT_VAULT).to_owned(), ..self.vaults.clone() };
        Ok(Arc::new(Vault::open(&access).await?))
    }

    /// The buckets for a job with these events; `None` if requests may not use vaults.
    pub(crate) fn buckets(&self, feed: &Feed) -> Option<Box<dyn Buckets>> {
        if !self.local_access.has_vaults() {
            return None;
        }
        Some(Box::new(VaultBuckets { access: self.vaults.clone(), observer: Warnings(feed.clone()) }))
    }
}

/// Passes the warnings of a job's copies on to those who read its events.
struct Warnings(Feed);

impl CopyObserver for Warnings {
    fn warn(&self, vault: &str, text: &str) {
        self.0.push(JobEvent::Message { level: Level::Warning, text: format!("vault {vault}: {text}") });
    }

    fn progress(&self, _done_bytes: u64, _total_bytes: u64) {}
}
