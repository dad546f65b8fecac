//! Arguments for a market's successor.

use alloy::primitives::Address;
use clap::Subcommand;
use iono_primitives::parse_address;

/// The next market, which gets the authority over SPON after a notice
#[derive(Debug, Subcommand)]
pub(crate) enum Successor {
    /// The successor, whether it is verified, and when users can move
    #[command(after_help = "Examples:\n  iono admin successor show\n  iono admin successor show --json")]
    Show,
    /// Deploy the chain's contract in which successors are named (anyone, once)
    #[command(after_help = "Example:\n  iono admin successor deploy")]
    Deploy,
    /// Name the successor, and begin the notice (administrator, or a vote)
    #[command(
        after_help = "Example:\n  iono admin successor name 0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
    )]
    Name {
        /// The account that has deployed the next market
        #[arg(value_parser = parse_address)]
        deployer: Address,
    },
    /// Take the successor back before the handover (administrator, or a vote)
    #[command(after_help = "Example:\n  iono admin successor withdraw")]
    Withdraw,
    /// Give the successor the authority over SPON, for good (anyone, after the notice)
    #[command(after_help = "Example:\n  iono admin successor hand-over")]
    HandOver,
}
