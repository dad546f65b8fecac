//! What a host last saw of the chain, the engine and the machine.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use alloy::primitives::{Address, B256};
use iono_bindings::price_feeds::PriceFeeds;
use iono_bindings::{ProfileWord, ProviderRecord, TokenWord};
use iono_lease_api::Notice;
use iono_runtime::{Enforcement, Machine};
use iono_time::Timestamp;

use crate::faults::FailedTrial;
use crate::market::reader::Head;
use crate::pricing::gas::TransactionCost;

/// How far maintenance may be off its announced times.
const MAINTENANCE_TOLERANCE: Duration = Duration::from_mins(15);

/// Cached state of the chain, the engine and the machine.
#[derive(Debug, Clone, Default)]
pub struct View {
    /// The newest block.
    pub head: Head,
    /// When the chain was last reached.
    pub last_contact: Option<Instant>,
    /// Whether all blocks up to the head were processed.
    pub caught_up: bool,
    /// The provider's profile in the registry.
    pub profile: ProfileWord,
    /// Payment tokens by id, with their voted prices.
    pub tokens: Vec<TokenWord>,
    /// The market's price feeds.
    pub feeds: PriceFeeds,
    /// The chain's time when the price feeds were read.
    pub feeds_read_at: Timestamp,
    /// The tokens' ERC-20 contracts.
    pub assets: Vec<Address>,
    /// The provider's record in the registry; `None` until it was read.
    pub record: Option<ProviderRecord>,
    /// For a provider: where the record's region, tokens, tiers or capacity differ from its own.
    pub record_differences: Vec<String>,
    /// For a provider: the pin of the TLS key with which it serves.
    pub served_pin: B256,
    /// Whether the engine can assign GPUs; `None` until it has answered.
    pub gpu_support: Option<Enforcement>,
    /// Capacity of a cluster's machines; `None` until known, and on Docker.
    pub machines: Option<Vec<Machine>>,
    /// The trial containers that do not start.
    pub failed_trials: Vec<FailedTrial>,
    /// MiB that leases can use on this machine's disks; `None` until known, and for a cluster.
    pub storage: Option<u64>,
    /// The most bytes that uploaded images may have; `None` until known, and for a cluster.
    pub upload_room: Option<u64>,
    /// For each image that the owner keeps ready and that was tried: its digest, or why it is not there.
    pub prefetched: BTreeMap<String, Result<String, String>>,
    /// Directories on the disks that the engine writes to.
    pub disks: Vec<PathBuf>,
    /// Why transactions cannot be sent, if so: the hot key lacks gas, or the gateway is unreachable.
    pub send_blocker: Option<String>,
    /// Whether the owner has asked the daemon to end.
    pub is_stopping: bool,
    /// For a provider: why it bids on fewer orders than it could, if it does.
    pub throttle_notice: Option<String>,
    /// What a transaction costs this host; nothing for a light node.
    pub transaction_cost: TransactionCost,
    /// Whether this host runs nodes of trusted functions.
    pub serves_functions: bool,
    /// For a provider that renews leases: the address of `SpendingKeys`.
    pub spending_keys: Option<Address>,
    /// For a provider: the times of maintenance that its owner has announced.
    pub notice: Notice,
    /// For a gateway: the features that all its connected light nodes have.
    pub light_node_features: Vec<String>,
}

impl View {
    /// The expected end of maintenance, unless that is overdue at this time.
    pub(crate) fn maintenance_until(&self, now: Timestamp) -> Option<Timestamp> {
        let end = self.notice.maintenance_until.map(Timestamp::from_secs);
        end.filter(|end| now <= *end + MAINTENANCE_TOLERANCE)
    }

    /// Whether maintenance with an expected end is announced for about this time.
    pub(crate) fn is_in_maintenance(&self, now: Timestamp) -> bool {
        let start = self.notice.maintenance_at.map(Timestamp::from_secs);
        let has_begun = start.is_some_and(|start| start <= now + MAINTENANCE_TOLERANCE);
        has_begun && self.maintenance_until(now).is_some()
    }

    /// The view when the daemon starts. Nothing was seen yet, and that prevents bids.
    pub(super) fn at_start() -> Self {
        Self {
            send_blocker: Some("it is not known yet whether anything can be sent to the chain".to_owned()),
            ..Self::default()
        }
    }
}
