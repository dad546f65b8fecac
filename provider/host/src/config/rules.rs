//! The owner's rules: what is kept and offered, which orders are bid on, time limits of leases, and when money is
//! collected.

use iono_primitives::WalletId;
use serde::{Deserialize, Serialize};

use crate::values::{Cores, Dollars, Mebibytes, Seconds};

/// Capacity that is kept for the owner.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Reserve {
    /// CPU cores that are kept for the owner.
    pub cpu: Cores,
    /// Memory that is kept for the owner.
    pub memory: Mebibytes,
    /// Disk space that is kept for the owner.
    pub storage: Mebibytes,
    /// Number of GPUs that are kept for the owner.
    pub gpus: u8,
}

/// The most that is offered; a resource that is left out is limited only by the hardware.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Cap {
    /// Most CPU cores that are offered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cpu: Option<Cores>,
    /// Most memory that is offered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory: Option<Mebibytes>,
    /// Most disk space that is offered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub storage: Option<Mebibytes>,
    /// Most GPUs that are offered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gpus: Option<u8>,
}

/// Which orders are bid on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Bidding {
    /// When false, no bids are made; running leases continue.
    pub enabled: bool,
    /// Longest lease to bid on.
    pub max_duration: Seconds,
    /// Wallets whose orders are accepted; all when empty.
    pub allow_wallets: Vec<WalletId>,
    /// Wallets whose orders are refused.
    pub deny_wallets: Vec<WalletId>,
    /// Maximum number of leases at the same time.
    pub max_leases: u32,
    /// Largest allowed difference between this machine's clock and the chain's; beyond it no bids are made.
    pub max_clock_skew: Seconds,
    /// Whether the gas of a lease is added to its price.
    pub charge_gas: bool,
    /// Gas that one escrow account may leave unpaid in a day by ending leases early; beyond it, it gets no bids.
    pub max_unpaid_gas: Dollars,
    /// Bids that may be lost in a day, besides five for each win; beyond them, bids become rarer.
    pub max_lost_bids: u32,
}

/// Time limits of leases.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Leases {
    /// Time for the tenant to send its manifest before the lease is closed.
    pub manifest_timeout: Seconds,
    /// Time for an image to be pulled before the lease is closed.
    pub image_timeout: Seconds,
    /// Crashes in a row, without a minute of stable running in between, after which the lease is closed.
    pub crash_limit: u32,
    /// How long no service of a lease may run because of a failure of this machine before the lease is paused and
    /// not billed.
    pub pause_after: Seconds,
    /// Time between the first crash warning to the tenant and closing a lease whose other services still run.
    pub crash_notice: Seconds,
    /// How long persistent volumes stay readable after a lease's end, unless its tenant has closed it.
    pub keep_volumes: Seconds,
    /// Whether leases may join private networks with those of other providers.
    pub private_networks: bool,
    /// Interval of the reconcile loop.
    pub reconcile_every: Seconds,
}

/// Settlements and cash-outs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Money {
    /// Interval of settlements.
    pub settle_every: Seconds,
    /// Minimum earnings in dollars for which a running lease is settled, since a settlement costs gas.
    pub min_settle: Dollars,
    /// Interval of cash-outs.
    pub cash_out_every: Seconds,
    /// Minimum balance in dollars for a scheduled cash-out.
    pub min_cash_out: Dollars,
    /// How long a quote for an update is valid.
    pub quote_expiry: Seconds,
}

impl Default for Reserve {
    fn default() -> Self {
        Self { cpu: Cores(500), memory: Mebibytes(1_024), storage: Mebibytes(10_240), gpus: 0 }
    }
}

impl Default for Bidding {
    fn default() -> Self {
        Self {
            enabled: true,
            max_duration: Seconds::secs(90 * 24 * 3_600),
            allow_wallets: Vec::new(),
            deny_wallets: Vec::new(),
            max_leases: 200,
            max_clock_skew: Seconds::secs(120),
            charge_gas: true,
            max_unpaid_gas: Dollars::whole(25),
            max_lost_bids: iono_bidding::LostBids::DEFAULT_BUDGET,
        }
    }
}

impl Default for Leases {
    fn default() -> Self {
        Self {
            manifest_timeout: Seconds::secs(3_600),
            image_timeout: Seconds::secs(1_800),
            crash_limit: 10,
            pause_after: Seconds::secs(60),
            crash_notice: Seconds::secs(600),
            keep_volumes: Seconds::secs(24 * 3_600),
            private_networks: true,
            reconcile_every: Seconds::secs(5),
        }
    }
}

impl Default for Money {
    fn default() -> Self {
        Self {
            settle_every: Seconds::secs(6 * 3_600),
            min_settle: Dollars::parse("0.1").expect("a decimal"),
            cash_out_every: Seconds::secs(24 * 3_600),
            min_cash_out: Dollars::parse("10").expect("a decimal"),
            quote_expiry: Seconds::secs(300),
        }
    }
}
