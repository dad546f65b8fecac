//! What all jobs of the holder share.

use std::time::Duration;

use iono_chain::Sender;
use iono_storage_api::{Dialer, Market, Offer, ServiceError};
use iono_vault::{Prices, SigningKey};
use sqlx::SqlitePool;
use tokio::sync::Mutex;

use crate::config::Storage;
use crate::drain::Drain;
use crate::files::PieceFiles;

/// Least time between two requests that make the holder read the chain, since strangers can send them.
const CHAIN_PAUSE: Duration = Duration::from_millis(100);
const MIB: u64 = 1 << 20;
/// The room that a draining holder states to its vaults. Indexers of every release take it for a full holder, and
/// clients write to it as a last resort, so a vault that has no other holder can go on.
const DRAINING_ROOM_BYTES: u64 = 32 * MIB;

pub(crate) struct Parts {
    pub(crate) settings: Storage,
    /// The prices for new vaults.
    pub(crate) prices: Prices,
    pub(crate) key: SigningKey,
    pub(crate) dialer: Dialer,
    pub(crate) market: Market,
    pub(crate) sender: Sender,
    pub(crate) database: SqlitePool,
    pub(crate) files: PieceFiles,
    pub(crate) drain: Drain,
    pub(crate) chain_turn: Mutex<()>,
}

impl Parts {
    /// The room for new vaults. A holder that drains has none, which programs of every release understand.
    pub(crate) fn free_bytes(&self) -> Result<u64, ServiceError> {
        if self.drain.is_on() { Ok(0) } else { self.unreserved_bytes() }
    }

    /// The room that the holder states to the vaults that it has.
    pub(crate) fn stated_bytes(&self) -> Result<u64, ServiceError> {
        let bytes = self.unreserved_bytes()?;
        Ok(if self.drain.is_on() { bytes.min(DRAINING_ROOM_BYTES) } else { bytes })
    }

    /// The room on the disk beyond what the provider keeps for itself.
    pub(crate) fn unreserved_bytes(&self) -> Result<u64, ServiceError> {
        let reserved_bytes = self.settings.reserve_mib.saturating_mul(MIB);
        Ok(self.files.available()?.saturating_sub(reserved_bytes))
    }

    pub(crate) fn offer(&self) -> Result<Offer, ServiceError> {
        Ok(Offer { provider: self.settings.provider, prices: self.prices, free: self.free_bytes()? })
    }

    /// Waits until a request may read the chain.
    pub(crate) async fn wait_for_chain_turn(&self) {
        let _turn = self.chain_turn.lock().await;
        tokio::time::sleep(CHAIN_PAUSE).await;
    }
}
