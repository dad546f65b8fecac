//! What all vaults of the indexer share.

use alloy::signers::local::PrivateKeySigner;
use iono_chain::Sender;
use iono_storage_api::{Dialer, Market};
use iono_vault::SigningKey;
use sqlx::AnyPool;
use tokio::sync::Semaphore;

use crate::config::Settings;

pub(crate) struct Parts {
    pub(crate) settings: Settings,
    /// The key of the indexer's account on the chain, which signs vouchers.
    pub(crate) gas_key: PrivateKeySigner,
    /// The key by which holders and owners know the indexer.
    pub(crate) key: SigningKey,
    pub(crate) dialer: Dialer,
    pub(crate) market: Market,
    pub(crate) sender: Sender,
    pub(crate) database: AnyPool,
    /// A repair has its piece in memory while it holds one of these permits.
    pub(crate) repair_permits: Semaphore,
}
