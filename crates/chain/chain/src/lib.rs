//! Access of a daemon to the chain. [`Follower`] reads every log once and in order, and reports re-orgs;
//! [`Sender`] sends every intent once, also across crashes. Both use [`Rpc`], a pool of endpoints with fail-over.
//!
//! ```no_run
//! # async fn daemon(config: iono_chain::ChainConfig, signer: alloy::signers::local::PrivateKeySigner) -> Result<(), Box<dyn std::error::Error>> {
//! # let (health, shutdown) = (iono_telemetry::Health::default(), iono_telemetry::Shutdown::new());
//! # let (book, store) = (config.address_book()?, iono_database::connect("sqlite::memory:", "matchmaker").await?);
//! # let call = alloy::primitives::Bytes::new();
//! use iono_chain::{Follower, Rpc, Sender, Update};
//!
//! let rpc = Rpc::connect(&config, book.chain_id, health.check("rpc"))?;
//! let sender = Sender::start(&rpc, store.clone(), signer, &config.sender, &health, &shutdown).await?;
//! let contracts = vec![book.order_book, book.lease_book];
//! let mut follower = Follower::new(&rpc, store, &config, book.start_block, contracts).await?;
//! loop {
//!     let update = follower.next().await?;
//!     match &update {
//!         Update::Blocks { logs, .. } => { /* update the state that is derived from logs */ }
//!         Update::Rollback { to } => { /* undo what was derived from blocks above `to` */ }
//!     }
//!     follower.commit(&update, &[]).await?;
//!     sender.submit("resolve:7", book.order_book, call.clone()).await?;
//! }
//! # }
//! ```

mod announced_offer;
mod announcements;
mod backlog;
mod block_scale;
mod bloom;
mod config;
mod coverage;
mod error;
mod fetch;
mod final_ranges;
mod follower;
mod gas_costs;
mod header;
mod heads;
mod http;
mod l1_fee;
mod listed_blocks;
mod log_socket;
mod logs;
mod probe;
mod range_reader;
mod receipt;
mod recent_blocks;
mod recheck;
mod reorg;
mod rest;
mod rpc;
mod rpc_log;
mod selection;
mod sender;
mod store_binding;
pub mod succession;

pub use announced_offer::announced_offer;
pub use backlog::Backlog;
pub use block_scale::BlockScale;
pub use config::{ChainConfig, SenderConfig};
pub use error::{ChainError, SendError};
pub use final_ranges::PARALLEL_RANGES;
pub use follower::{Follower, Update};
pub use gas_costs::{GasCosts, GasPrice, GasUse, TRANSACTION_BYTES, measure_new_slot_gas};
pub use heads::MAX_REST;
pub use http::read_body;
pub use l1_fee::l1_fee;
pub use listed_blocks::ListedBlocks;
pub use logs::LogReader;
pub use receipt::SealedReceipt;
pub use rpc::{Rpc, check_clock, pinned_provider};
pub use selection::LogSelection;
pub use sender::gas::gas_limit;
pub use sender::{GasOfCalls, GasOfDay, GasSpent, MinedTransaction, Sender, refusal, transaction_with_nonce};

/// Fail-points of this crate; see [`iono_telemetry::fail_point`].
pub const FAIL_POINTS: &[&str] = &[
    "chain.before_journal",
    "chain.after_journal",
    "chain.before_send",
    "chain.after_send",
    "chain.before_mined",
    "chain.after_mined",
    "chain.before_final",
    "chain.before_replace",
    "chain.before_apply",
    "chain.after_apply",
    "chain.before_rollback",
];
