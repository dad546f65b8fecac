//! Access rights from the chain, as a trait. Providers implement it with `LeaseAccess` and their own list of
//! leases, tests in memory.
//!
//! A wallet is an escrow account, which pays for leases. A delegate is an account that the wallet's owner has allowed
//! to read or manage those leases. A contract wallet is something else: an account that is a contract, and signs by
//! ERC-1271.

use alloy::primitives::{Address, B256};
use async_trait::async_trait;
use iono_primitives::{LeaseId, WalletId};
use tokio::sync::watch;

/// What an account may currently do with a wallet's leases (`ILeaseAccess.access`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Rights {
    /// Whether the account may read status, logs and events.
    pub read: bool,
    /// Whether the account may send a manifest, open a shell, restart and copy files.
    pub write: bool,
    /// The wallet's revocation nonce. An authorisation of a TLS key is valid only if it carries this number, so the
    /// owner revokes all of them by raising it.
    pub nonce: u64,
}

/// The owner of a lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeaseParty {
    /// The escrow wallet that pays for it.
    pub wallet: WalletId,
    /// Whether the lease is open. After it was closed or has expired, only reading is allowed.
    pub open: bool,
}

/// The chain could not be queried. This must never be treated as missing rights.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Unreachable(pub String);

/// Reads access rights from the chain.
#[async_trait]
pub trait Access: Send + Sync + 'static {
    /// What `account` may do with `wallet`'s leases: everything as the current owner, a part as a delegate, else
    /// nothing.
    async fn rights(&self, wallet: WalletId, account: Address) -> Result<Rights, Unreachable>;

    /// The lease, or `None` when this provider has no such lease.
    async fn lease(&self, lease: LeaseId) -> Result<Option<LeaseParty>, Unreachable>;

    /// Checks the signature of a contract wallet (ERC-1271): `false` when `account` has no code or refuses. Called
    /// only for accounts that have rights, and with a timeout.
    async fn is_valid_signature(
        &self,
        account: Address,
        hash: B256,
        signature: &[u8],
    ) -> Result<bool, Unreachable>;

    /// Changes whenever an owner, delegate, nonce or lease may have changed, so that open sessions are checked
    /// again.
    fn changes(&self) -> watch::Receiver<u64>;
}
