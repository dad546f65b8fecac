//! What the portal needs from the installation of `iono` that runs it.

use alloy::primitives::Address;
use async_trait::async_trait;
use iono_client::{ClientBuilder, Result};
use iono_jobs::JobStore;

/// The configuration, key and files of `iono`. Each call reads the configuration anew, so that a change needs no
/// restart, and fails if that cannot be read.
#[async_trait]
pub trait Machine: Send + Sync {
    /// A builder for the configured chain, without an account.
    fn client_builder(&self) -> Result<ClientBuilder>;

    /// The account of the key of `iono`, if there is one whose address can be read without a passphrase.
    fn terminal_account(&self) -> Result<Option<Address>>;

    /// The jobs of `iono run`.
    fn job_store(&self) -> Result<JobStore>;

    /// What opens a vault of the key of `iono`.
    #[cfg(feature = "storage")]
    async fn vault_access(&self, name: String) -> Result<iono_storage::Access>;

    /// Names each storage fund in the `costs` of the key of `iono` after its vault, as far as the vaults' holders
    /// answer.
    #[cfg(feature = "storage")]
    async fn name_vaults(&self, costs: &mut iono_client::costs::Costs) -> Result<()>;

    /// The VPN passes whose keys are on this machine.
    #[cfg(feature = "vpn")]
    fn vpn(&self, client: &iono_client::Client) -> Result<iono_vpn::Vpn>;
}
