//! Arguments of `iono admin foundation`.

use alloy::primitives::Address;
use clap::Subcommand;
use iono_primitives::parse_address;

/// Delegations of the foundation. They stay until a provider's capacity is well used or the commitment ends.
#[derive(Debug, Subcommand)]
pub(crate) enum Foundation {
    /// Delegate to a new provider all that it needs to bid, with a margin for penalties (foundation)
    #[command(after_help = "Examples:\n  iono admin foundation invite 3")]
    Invite {
        /// The number that `provider setup --invited` has printed
        provider: u32,
    },
    /// Delegate to a provider; counts from the next era (foundation)
    #[command(after_help = "Examples:\n  iono admin foundation delegate 3 500")]
    Delegate {
        /// The provider
        provider: u32,
        /// Whole SPON
        amount: String,
    },
    /// Start to take a delegation back; withdrawable after the unbonding time (foundation)
    ///
    /// Refused while the provider has leased less of its capacity than the threshold and the promise to it holds.
    #[command(
        after_help = "Examples:\n  iono admin foundation reclaim 3 all\n  iono admin foundation reclaim 3 250"
    )]
    Reclaim {
        /// The provider
        provider: u32,
        /// Whole SPON, or `all`
        amount: String,
    },
    /// Pay the foundation what has unbonded; all finished requests if none is named (anyone)
    #[command(after_help = "Examples:\n  iono admin foundation withdraw\n  iono admin foundation withdraw 9")]
    Withdraw {
        /// The number of the unbonding request
        request: Option<u64>,
    },
    /// Make another account the foundation; only its own call moves its stake too (foundation, or governance)
    #[command(
        after_help = "Examples:\n  iono admin foundation replace 0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
    )]
    Replace {
        /// The new account
        #[arg(value_parser = parse_address)]
        account: Address,
    },
    /// Where the foundation delegates, how well those providers are used, what unbonds
    #[command(after_help = "Examples:\n  iono admin foundation show\n  iono admin foundation show --json")]
    Show,
}
