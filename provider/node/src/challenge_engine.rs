//! Opens the container engine of the settings for challenges.

use std::sync::Arc;

use alloy::signers::local::PrivateKeySigner;
use anyhow::Result;
use async_trait::async_trait;
use iono_bindings::AddressBook;
use iono_host::challenge::ChallengeEngine;
use iono_host::config::Config;
use iono_primitives::ProviderId;
use iono_runtime::{Runtime, Vault};

use crate::{backend, hot_key};

/// Opens the engine for challenges, the Slark nodes' tests of this provider's hardware. The engine gets another `Vault`
/// than that of the leases, and with it another owner for the containers that it creates.
pub struct BackendForChallenges {
    config: Config,
    vault: Vault,
}

impl BackendForChallenges {
    /// The engine for the challenges of the provider `me`.
    #[must_use]
    pub fn new(config: Config, hot_key: &PrivateKeySigner, book: &AddressBook, me: ProviderId) -> Self {
        Self { config, vault: hot_key::challenge_vault(hot_key, book, me) }
    }
}

#[async_trait]
impl ChallengeEngine for BackendForChallenges {
    async fn open(&self) -> Result<Arc<dyn Runtime>> {
        backend::open(&self.config, self.vault.clone()).await
    }
}
