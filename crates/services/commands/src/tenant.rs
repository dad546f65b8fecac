//! The program that acts for a service's tenant.

use std::path::PathBuf;

use async_trait::async_trait;
use iono_client::{Client, PrivateKeySigner, Result};
use iono_controller::Folder;
use iono_storage::Access;

/// The program that acts for a service's tenant. The chain and the key are asked for only when a step needs them, since
/// a controller on this machine is reached without either.
#[async_trait]
pub trait Tenant: Sync {
    /// The tenant's client of the market.
    async fn client(&self) -> Result<&Client>;

    /// The key of the client's account.
    async fn signer(&self) -> Result<PrivateKeySigner>;

    /// What opens the account's vault of this name.
    async fn vault_access(&self, name: String) -> Result<Access>;

    /// The folder in which each service has its folder.
    fn services_folder(&self) -> PathBuf;

    /// Tells the user of a step.
    fn note(&self, text: &str);

    /// Tells the user of something that needs attention.
    fn warn(&self, text: &str);

    /// The folder of one service.
    fn folder_of(&self, name: &str) -> Result<Folder> {
        Folder::of_service(&self.services_folder(), name)
    }
}
