//! Reads the contracts' state. All reads are as of the block that the daemon follows, since the node behind a
//! public endpoint may be behind. No state is cached. An error only means that the chain could not be read, never
//! that something does not exist.

mod abuse;
mod contract_wallet;
mod leases;
mod orders;
mod providers;
mod renewals;
pub mod terms;
mod tokens;

pub use leases::CloseRules;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use alloy::eips::{BlockId, BlockNumberOrTag};
use alloy::primitives::{Address, U256};
use alloy::providers::{DynProvider, Provider as _};
use alloy::transports::TransportError;
use iono_bindings::AddressBook;
use iono_chain::{BlockScale, LogReader, Rpc};
use iono_primitives::LeaseId;
use iono_time::Timestamp;
use tokio::sync::OnceCell;

/// Stands in place of a block's number while a reader reads whichever block is the newest.
const NEWEST_BLOCK: u64 = 0;

/// The chain could not be read, or its answer was invalid.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The RPC failed.
    #[error("the chain cannot be read: {0}")]
    Rpc(#[from] TransportError),
    /// A contract reverted or does not exist.
    #[error("the chain cannot be read: {0}")]
    Contract(String),
    /// The logs do not contain the order of a lease.
    #[error(
        "the order of lease {0} is not in the chain's logs; the RPC may have pruned them, use one with full logs"
    )]
    NoOrder(LeaseId),
}

impl From<alloy::contract::Error> for ReadError {
    fn from(error: alloy::contract::Error) -> Self {
        match iono_bindings::revert_from_call(&error) {
            Some(explained) => Self::Contract(explained.to_string()),
            None => Self::Contract(error.to_string()),
        }
    }
}

/// The newest block.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Head {
    /// The block's number.
    pub number: u64,
    /// The block's timestamp in unix seconds.
    pub timestamp: u64,
}

impl Head {
    /// The block's time, which is the present by the chain's clock.
    #[must_use]
    pub fn time(&self) -> Timestamp {
        Timestamp::from_secs(self.timestamp)
    }
}

/// Reads the contracts of one deployment.
#[derive(Clone)]
pub struct ChainReader {
    rpc: Rpc,
    provider: DynProvider,
    logs: LogReader,
    address_book: AddressBook,
    block: StateBlock,
    /// Whether the order book has `accept`, once that is known.
    has_direct_orders: Arc<OnceCell<bool>>,
}

/// The block at which state is read.
#[derive(Clone)]
enum StateBlock {
    /// The followed block, shared by all clones, or [`NEWEST_BLOCK`].
    Followed(Arc<AtomicU64>),
    /// A fixed block.
    Block(u64),
}

impl ChainReader {
    /// Reads the newest state until [`ChainReader::follow`] is called.
    #[must_use]
    pub fn new(rpc: &Rpc, address_book: AddressBook) -> Self {
        Self {
            rpc: rpc.clone(),
            provider: rpc.provider().clone(),
            logs: rpc.logs().clone(),
            address_book,
            block: StateBlock::Followed(Arc::new(AtomicU64::new(NEWEST_BLOCK))),
            has_direct_orders: Arc::default(),
        }
    }

    /// Sets the block at which this reader and its clones read. `None` means the newest one; it is used while past
    /// blocks are processed, since nodes do not keep their state.
    pub fn follow(&self, number: Option<u64>) {
        if let StateBlock::Followed(followed) = &self.block {
            followed.store(number.unwrap_or(NEWEST_BLOCK), Ordering::Relaxed);
        }
    }

    /// A reader of the newest block, for changes that a tenant may know before this provider has followed them.
    /// Never reads an older block than the followed one, whichever node answers.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn at_newest(&self) -> Result<Self, ReadError> {
        let newest = self.provider.get_block_number().await?;
        Ok(Self { block: StateBlock::Block(newest.max(self.chosen_block())), ..self.clone() })
    }

    /// A reader of the followed block, or of `block` if that is newer: for state that a transaction in `block`
    /// changed.
    #[must_use]
    pub fn at_or_after(&self, block: u64) -> Self {
        Self { block: StateBlock::Block(self.chosen_block().max(block)), ..self.clone() }
    }

    /// A reader of the block that this one would use now, but of no older one than `oldest`, whichever node answers.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn not_before(&self, oldest: u64) -> Result<Self, ReadError> {
        Ok(self.at_or_after(self.block_number().await?.max(oldest)))
    }

    /// The number of the block that a read would use now.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn block_number(&self) -> Result<u64, ReadError> {
        match self.chosen_block() {
            NEWEST_BLOCK => Ok(self.provider.get_block_number().await?),
            number => Ok(number),
        }
    }

    /// The followed or the fixed block, or [`NEWEST_BLOCK`] while none is followed.
    fn chosen_block(&self) -> u64 {
        match &self.block {
            StateBlock::Followed(followed) => followed.load(Ordering::Relaxed),
            StateBlock::Block(number) => *number,
        }
    }

    fn block_id(&self) -> BlockId {
        match self.chosen_block() {
            NEWEST_BLOCK => BlockId::latest(),
            number => BlockId::number(number),
        }
    }

    /// The contracts' addresses.
    #[must_use]
    pub fn address_book(&self) -> &AddressBook {
        &self.address_book
    }

    /// The RPC connection.
    #[must_use]
    pub fn provider(&self) -> &DynProvider {
        &self.provider
    }

    /// Reads logs in ranges that the RPC accepts.
    #[must_use]
    pub fn logs(&self) -> &LogReader {
        &self.logs
    }

    /// The chain's base fee; see [`Rpc::followed_base_fee`].
    #[must_use]
    pub fn base_fee(&self) -> Option<u64> {
        self.rpc.followed_base_fee()
    }

    /// Converts standard blocks to those of this chain; see [`Rpc::block_scale`].
    #[must_use]
    pub fn block_scale(&self) -> BlockScale {
        self.rpc.block_scale()
    }

    /// The interval on this chain for a minimum time and number of blocks; see [`Rpc::interval`].
    #[must_use]
    pub fn interval(&self, at_least: (Duration, u32)) -> Duration {
        self.rpc.interval(at_least)
    }

    /// The newest block.
    ///
    /// # Errors
    /// [`ReadError`], as everywhere here.
    pub async fn head(&self) -> Result<Head, ReadError> {
        let block = self.provider.get_block_by_number(BlockNumberOrTag::Latest).await?;
        let block = block.ok_or_else(|| ReadError::Contract("the RPC has no latest block".to_owned()))?;
        Ok(Head { number: block.header.number, timestamp: block.header.timestamp })
    }

    /// Balance of an account in wei of the native token.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn native_balance(&self, account: Address) -> Result<U256, ReadError> {
        Ok(self.provider.get_balance(account).await?)
    }
}
