//! Arguments of `iono admin policy`.

use clap::{Args, Subcommand};

/// Versions of the matching weights.
#[derive(Debug, Subcommand)]
pub(crate) enum Policy {
    /// Add a version; weights are basis points that sum to 10,000
    #[command(after_help = "\
Examples:
  iono admin policy add --price 6000 --region 500 --rating 1000 --availability 800 --slashes 500 --tier 500 --stake 500 --random 200 --stake-cap 500")]
    Add(Weights),
    /// Use a version for new orders
    #[command(after_help = "Examples:\n  iono admin policy use 2")]
    Use {
        /// The version of the weights
        #[arg(value_name = "VERSION")]
        weights: u16,
    },
    /// All versions
    #[command(after_help = "Examples:\n  iono admin policy list\n  iono admin policy list --json")]
    List,
}

/// Weights in basis points.
#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct Weights {
    /// Weight of the price
    #[arg(long)]
    pub(crate) price: u16,
    /// Weight of the region
    #[arg(long)]
    pub(crate) region: u16,
    /// Weight of tenants' ratings
    #[arg(long)]
    pub(crate) rating: u16,
    /// Weight of measured availability
    #[arg(long)]
    pub(crate) availability: u16,
    /// Weight of a clean record
    #[arg(long)]
    pub(crate) slashes: u16,
    /// Weight of the trust tier
    #[arg(long)]
    pub(crate) tier: u16,
    /// Weight of the stake
    #[arg(long)]
    pub(crate) stake: u16,
    /// Weight of chance, at most 500
    #[arg(long)]
    pub(crate) random: u16,
    /// Stake beyond which more counts nothing, in whole SPON
    #[arg(long)]
    pub(crate) stake_cap: u32,
}
