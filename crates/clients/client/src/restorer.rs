//! The step of a deployment between its manifest and its first start.

use async_trait::async_trait;
use iono_error::Result;

/// Fills the volumes of new leases whose manifests are [restored from](crate::Manifest::restored_from) somewhere.
#[async_trait]
pub trait Restorer: Send + Sync {
    /// Restores the lease's volumes from the source that its manifest names, and lets it start.
    async fn restore(&self, lease: u64, source: &str) -> Result<()>;
}
