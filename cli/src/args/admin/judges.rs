//! Arguments of `iono admin judge`.

use alloy::primitives::Address;
use clap::Subcommand;
use iono_primitives::parse_address;

use crate::args::rewards::percent;

/// Contracts that prove providers' faults; they act through the arbiter.
#[derive(Debug, Subcommand)]
pub(crate) enum Judge {
    /// Appoint a judge; it may act after the deployment's delay (governance)
    #[command(
        after_help = "Examples:\n  iono admin judge appoint 0x5FbDB2315678afecb367f032d93F642f64180aa3"
    )]
    Appoint {
        /// The judge's contract or account
        #[arg(value_parser = parse_address)]
        judge: Address,
    },
    /// Take a judge's power away at once (governance)
    #[command(
        after_help = "Examples:\n  iono admin judge dismiss 0x5FbDB2315678afecb367f032d93F642f64180aa3"
    )]
    Dismiss {
        /// The judge's contract or account
        #[arg(value_parser = parse_address)]
        judge: Address,
    },
    /// Stop a judge, and the release of what it has seized (guardian)
    #[command(after_help = "Examples:\n  iono admin judge freeze 0x5FbDB2315678afecb367f032d93F642f64180aa3")]
    Freeze {
        /// The judge's contract or account
        #[arg(value_parser = parse_address)]
        judge: Address,
    },
    /// Let a frozen judge act again (governance, or the guardian for its own freeze)
    #[command(
        after_help = "Examples:\n  iono admin judge unfreeze 0x5FbDB2315678afecb367f032d93F642f64180aa3"
    )]
    Unfreeze {
        /// The judge's contract or account
        #[arg(value_parser = parse_address)]
        judge: Address,
    },
    /// Part of a stake that all judges together can take in ten days, by default; a raise counts after that time
    #[command(after_help = "Examples:\n  iono admin judge limit\n  iono admin judge limit 15")]
    Limit {
        /// Shows the limit if left out
        #[arg(value_name = "PERCENT", value_parser = percent)]
        bp: Option<u16>,
    },
    /// Seized stake that was not released yet
    #[command(after_help = "Examples:\n  iono admin judge seizures\n  iono admin judge seizures --json")]
    Seizures,
    /// Let stakers claim seized stake back with `iono stake refund` (governance)
    #[command(after_help = "Examples:\n  iono admin judge give-back 12\n  iono admin judge give-back 12 340")]
    GiveBack {
        /// The seizure, or the first of several
        first: u64,
        /// The last of several seizures
        last: Option<u64>,
    },
    /// Whether an account may judge, and from when on
    #[command(after_help = "Examples:\n  iono admin judge show 0x5FbDB2315678afecb367f032d93F642f64180aa3")]
    Show {
        /// The judge's contract or account
        #[arg(value_parser = parse_address)]
        judge: Address,
    },
}
