//! Errors of reading from and sending to the chain, with messages that say what to do.

use std::path::PathBuf;

use alloy::primitives::Address;
use alloy::transports::TransportError;
use iono_bindings::DecodedRevert;
use iono_database::StoreError;

/// Reading failed permanently. Outages are not errors: they are retried.
#[derive(Debug, thiserror::Error)]
pub enum ChainError {
    /// No endpoint is configured.
    #[error("no RPC endpoint is configured; set chain.rpc to at least one URL")]
    NoEndpoint,
    /// An endpoint is not HTTP.
    #[error("`{0}` is no HTTP endpoint; chain.rpc wants http:// or https:// (a WebSocket goes to chain.ws)")]
    NotHttp(String),
    /// The program follows a devnet's clock, and this chain is no devnet.
    #[error("IONO_CLOCK_OFFSET_FILE moves this program's clock, but chain {0} is no devnet; unset it")]
    ClockOffset(u64),
    /// The HTTP client could not be made.
    #[error("cannot make an HTTP client: {0}")]
    Client(String),
    /// An endpoint answered with an error or not at all.
    #[error("the RPC failed: {0}")]
    Rpc(#[from] TransportError),
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The updates were not committed in order.
    #[error("committed blocks from {from}, but the next one is {next}: updates are committed in order, once")]
    OutOfOrder {
        /// First block of the update.
        from: u64,
        /// The block after the cursor.
        next: u64,
    },
}

/// Why a range could not be read.
#[derive(Debug)]
pub(crate) enum FetchError {
    Rpc(TransportError),
    /// The chain changed while it was read, or this endpoint is behind another one.
    Inconsistent,
}

impl From<TransportError> for FetchError {
    fn from(error: TransportError) -> Self {
        Self::Rpc(error)
    }
}

/// Why the next update could not be read.
pub(crate) enum FollowError {
    Fetch(FetchError),
    Store(ChainError),
}

impl From<FetchError> for FollowError {
    fn from(error: FetchError) -> Self {
        Self::Fetch(error)
    }
}

impl From<ChainError> for FollowError {
    fn from(error: ChainError) -> Self {
        Self::Store(error)
    }
}

/// Why an intent did not become a mined transaction.
#[derive(Debug, thiserror::Error)]
pub enum SendError {
    /// Another process sends with this key.
    #[error(
        "another process already sends with {address} (lock {path}, held by process {holder}); two daemons with one key would jam each other's nonces: stop one, or give it a key of its own"
    )]
    Locked {
        /// The key's address.
        address: Address,
        /// The lock file.
        path: PathBuf,
        /// The holder's process id, read from the file.
        holder: String,
    },
    /// The lock file cannot be made.
    #[error(
        "cannot make the lock file {path}: {source}; set chain.sender.lock_dir to a folder that can be written"
    )]
    LockFile {
        /// The lock file.
        path: PathBuf,
        /// The system's error.
        source: std::io::Error,
    },
    /// The call reverted, in the simulation or in its block.
    #[error("{0}")]
    Reverted(DecodedRevert),
    /// The account cannot pay for the transaction of a command.
    #[error(
        "{0} has too little ether to pay for gas. The transaction was not sent and will not be: send ether to this address, then run the command again"
    )]
    NoEther(Address),
    /// The store failed; the intent is unchanged.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The RPC failed while starting.
    #[error("the RPC failed: {0}")]
    Rpc(#[from] TransportError),
    /// The daemon is shutting down; a journalled intent continues after the next start.
    #[error("the daemon is ending; the transaction goes on when it starts again")]
    ShuttingDown,
}

impl SendError {
    /// Name of the contract error, such as `OrderBook_NotOpen`.
    #[must_use]
    pub fn revert_code(&self) -> Option<&str> {
        match self {
            Self::Reverted(explained) => Some(&explained.code),
            _ => None,
        }
    }
}
