//! The options of `provider cut`, `close` and `deny`.

use alloy::primitives::Address;
use clap::{ArgGroup, Args};
use iono_primitives::parse_address;

/// Options of `provider cut`.
#[derive(Debug, Args)]
pub struct CutArgs {
    /// The lease's number, as `provider leases` shows it.
    pub lease: u64,
    /// What the tenant is told.
    #[arg(long, value_name = "TEXT", required_unless_present = "undo")]
    pub reason: Option<String>,
    /// Gives the network back, and bills the lease again.
    #[arg(long, conflicts_with = "reason")]
    pub undo: bool,
}

/// Options of `provider close`.
#[derive(Debug, Args)]
pub struct CloseArgs {
    /// The lease's number, as `provider leases` shows it.
    pub lease: u64,
    /// Cuts the lease's network now, and ends it for abuse as soon as that costs no stake. The tenant is told the
    /// reason.
    #[arg(long, value_name = "REASON")]
    pub abuse: Option<String>,
    /// Does not ask before a close that costs stake.
    #[arg(long, short, conflicts_with = "abuse")]
    pub yes: bool,
}

/// Options of `provider deny`.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("tenant").args(["owner", "lease"]))]
pub struct DenyArgs {
    /// The address that owns the tenant's escrow accounts and spending keys.
    #[arg(value_parser = parse_address)]
    pub owner: Option<Address>,
    /// Names the tenant by one of its leases instead.
    #[arg(long)]
    pub lease: Option<u64>,
    /// Serves the tenant again.
    #[arg(long, requires = "tenant")]
    pub undo: bool,
}
