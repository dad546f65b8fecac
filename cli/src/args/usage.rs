//! Arguments for billing by use.

use clap::Subcommand;

/// Funds from which services bill you by use
#[derive(Debug, Subcommand)]
#[command(after_help = "Examples:\n  iono usage list\n  iono usage top-up 3fa9c2d1 20")]
pub(crate) enum Usage {
    /// Your funds, or the open channels of one
    #[command(after_help = "Examples:\n  iono usage list\n  iono usage list 3fa9c2d1 --json")]
    List {
        /// The fund's id, or its first digits
        fund: Option<String>,
    },
    /// Add tokens to a fund
    #[command(after_help = "Examples:\n  iono usage top-up 3fa9c2d1 20")]
    TopUp {
        /// The first digits of your fund's id, or the whole id of anybody's
        fund: String,
        /// Whole tokens, such as 12.5
        amount: String,
    },
    /// Stop paying from a fund, and take its money back
    ///
    /// Its services end. You get the free money at once. Payees have three days to redeem their vouchers; then run
    /// this again for the rest.
    #[command(after_help = "Examples:\n  iono usage close 3fa9c2d1")]
    Close {
        /// The fund's id, or its first digits
        fund: String,
    },
}
