//! The tenant for whom one request about a service acts.

use std::path::PathBuf;

use async_trait::async_trait;
use iono_client::{Client, PrivateKeySigner, Result};
use iono_storage::Access;
use parking_lot::Mutex;

use crate::operations::Operations;

/// Collects the warnings for the answer.
pub(super) struct Tenant<'a> {
    operations: &'a Operations,
    warnings: Mutex<Vec<String>>,
}

impl<'a> Tenant<'a> {
    pub(super) fn new(operations: &'a Operations) -> Self {
        Self { operations, warnings: Mutex::default() }
    }

    pub(super) fn into_warnings(self) -> Vec<String> {
        self.warnings.into_inner()
    }
}

#[async_trait]
impl iono_service_commands::Tenant for Tenant<'_> {
    async fn client(&self) -> Result<&Client> {
        Ok(&self.operations.client)
    }

    async fn signer(&self) -> Result<PrivateKeySigner> {
        Ok(self.operations.vaults.wallet.clone())
    }

    async fn vault_access(&self, name: String) -> Result<Access> {
        Ok(Access { name, ..self.operations.vaults.clone() })
    }

    fn services_folder(&self) -> PathBuf {
        self.operations.services_folder.clone()
    }

    /// Drops notes about steps, since the response has their result.
    fn note(&self, _: &str) {}

    fn warn(&self, text: &str) {
        self.warnings.lock().push(text.to_owned());
    }
}
