//! Arguments for payment tokens and their price feeds.

use alloy::primitives::Address;
use clap::Subcommand;
use iono_primitives::parse_address;

use crate::args::seconds;

/// Payment tokens that governance enabled.
#[derive(Debug, Subcommand)]
pub(crate) enum Token {
    /// Enable a token at a price
    #[command(
        after_help = "Examples:\n  iono admin token enable 0x5FbDB2315678afecb367f032d93F642f64180aa3 --price 1.00"
    )]
    Enable {
        /// The token's contract
        #[arg(value_parser = parse_address)]
        asset: Address,
        /// Dollars per whole token
        #[arg(long)]
        price: String,
    },
    /// Disable a token for new orders and deposits; what is there can always leave
    #[command(after_help = "Examples:\n  iono admin token disable DUSD")]
    Disable {
        /// Symbol, number or address
        token: String,
    },
    /// Set a token's price; by at most a factor of two a day
    #[command(after_help = "Examples:\n  iono admin token price SPON 0.12")]
    Price {
        /// Symbol, number or address
        token: String,
        /// Dollars per whole token
        price: String,
    },
    /// All tokens with price and state
    #[command(after_help = "Examples:\n  iono admin token list\n  iono admin token list --json")]
    List,
}

/// Price feeds, at which tenants and providers convert dollars
#[derive(Debug, Subcommand)]
pub(crate) enum Feed {
    /// Price a token by a feed with Chainlink's interface (governance)
    #[command(after_help = "\
Examples:
  iono admin feed set native 0x694AA1769357215DE4FAC081bf1f309aDC325306 --max-age 2h")]
    Set {
        /// Symbol, number or address; `native` for the token of gas
        token: String,
        /// The feed's proxy contract, which has to answer in dollars
        #[arg(value_parser = parse_address)]
        aggregator: Address,
        /// For how long an answer counts: more than the feed's heartbeat, up to two days
        #[arg(long, value_name = "TIME", value_parser = seconds)]
        max_age: u32,
    },
    /// Take a token's feed away, so that its voted price counts again (governance)
    #[command(after_help = "Examples:\n  iono admin feed remove SPON")]
    Remove {
        /// Symbol, number, address or `native`
        token: String,
    },
    /// Let a price take its next step, once a day; providers do this by themselves (anyone)
    #[command(after_help = "Examples:\n  iono admin feed checkpoint SPON")]
    Checkpoint {
        /// Symbol, number, address or `native`
        token: String,
    },
    /// All feeds with their prices
    #[command(after_help = "Examples:\n  iono admin feed list\n  iono admin feed list --json")]
    List,
}
