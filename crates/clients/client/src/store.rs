//! Where a client keeps what is not on the chain: manifests with their salts, and client certificates.

mod directory;
mod memory;
mod record;

use alloy::primitives::B256;
use async_trait::async_trait;
use iono_error::Result;
pub use iono_identity::ClientIdentity;

pub use self::directory::DirectoryStore;
pub use self::memory::MemoryStore;
pub use self::record::DeploymentRecord;
use crate::renewal_plan::RenewalPlan;

/// A client's state. All of it is secret: manifests contain the workload's secrets, and certificates their keys.
#[async_trait]
pub trait Store: Send + Sync {
    /// The record with this manifest hash.
    async fn deployment(&self, hash: B256) -> Result<Option<DeploymentRecord>>;

    /// All records, in any order.
    async fn deployments(&self) -> Result<Vec<DeploymentRecord>>;

    /// Adds or replaces a record. An order is sent only after this has returned.
    async fn save_deployment(&self, record: &DeploymentRecord) -> Result<()>;

    /// Removes a record and its plan of renewal, if they exist.
    async fn remove_deployment(&self, hash: B256) -> Result<()>;

    /// How the lease of a record is still to be marked as renewing. With a store that keeps no such plans, a resumed
    /// deployment does not renew.
    async fn renewal_plan(&self, _hash: B256) -> Result<Option<RenewalPlan>> {
        Ok(None)
    }

    /// Adds or replaces that plan, or removes it with `None`.
    async fn save_renewal_plan(&self, _hash: B256, _plan: Option<&RenewalPlan>) -> Result<()> {
        Ok(())
    }

    /// The certificate with this name. A damaged one counts as none.
    async fn certificate(&self, name: &str) -> Result<Option<ClientIdentity>>;

    /// Adds or replaces a certificate.
    async fn save_certificate(&self, name: &str, identity: &ClientIdentity) -> Result<()>;
}
