//! What the indexer knows of one holder of a vault.

use alloy::primitives::U256;
use alloy::primitives::aliases::U96;
use iono_storage_api::HolderHealth;
use iono_vault::{Endpoint, Price};
use serde::{Deserialize, Serialize};

/// Failed audits in a row after which a holder is replaced.
pub(crate) const MAX_STRIKES: u8 = 3;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Member {
    /// `None` until its provider has answered.
    pub(crate) endpoint: Option<Endpoint>,
    /// The salt of its channel; `None` while it needs one.
    pub(crate) channel: Option<U96>,
    /// `None` until it has taken the vault.
    pub(crate) price: Option<Price>,
    /// Its rent in this channel, in 1e-18 whole tokens, up to the chain's time `counted_at`.
    pub(crate) earned: U256,
    pub(crate) counted_at: Option<u64>,
    /// The total of its highest voucher.
    pub(crate) signed: U256,
    pub(crate) strikes: u8,
    /// By the indexer's clock, in unix seconds.
    pub(crate) silent_since: Option<u64>,
    pub(crate) bytes: u64,
    pub(crate) free: u64,
}

impl Member {
    pub(crate) fn health(&self, silence_seconds: u64) -> HolderHealth {
        if self.strikes >= MAX_STRIKES {
            HolderHealth::Failed
        } else if self.is_silent_for(silence_seconds) {
            HolderHealth::Silent
        } else if self.silent_since.is_some() || self.price.is_none() {
            HolderHealth::Unreachable
        } else {
            HolderHealth::Healthy
        }
    }

    pub(crate) fn is_silent_for(&self, seconds: u64) -> bool {
        self.silent_since.is_some_and(|since| iono_identity::unix_now().saturating_sub(since) >= seconds)
    }
}
