//! Arguments for complaints, flags, bonds and ratings of functions.

use clap::Subcommand;

use super::rewards::percent;

#[derive(Debug, Subcommand)]
pub(crate) enum FunctionCase {
    /// Complain about a provider; it takes a deposit, of which an upheld complaint returns 80% after 14 days
    #[command(
        after_help = "Examples:\n  iono fn complain 3 --evidence https://example.org/log\n  iono fn complain 3 --function hello --slash 5 --evidence https://example.org/replay"
    )]
    Complain {
        /// The provider
        provider: u32,
        /// The function for which it gave a wrong result
        #[arg(long, value_name = "NAME")]
        function: Option<String>,
        /// Part of the provider's stake to burn; only for WebAssembly without secrets and hosts
        #[arg(long, value_name = "PERCENT", value_parser = percent, requires = "function")]
        slash: Option<u16>,
        /// Why, with a link to what shows it; up to 500 bytes, and public
        #[arg(long, value_name = "TEXT")]
        evidence: String,
    },
    /// Report a function for a banned activity; it takes a deposit, which is lost if governance lifts the flag
    #[command(
        after_help = "Examples:\n  iono fn flag 0x70997970C51812dc3A010C7d01b50e0d17dc79C8/probe ddos --evidence https://example.org/log\n  iono fn flag hello --lift --evidence https://example.org/fix"
    )]
    Flag {
        /// The function's name, OWNER/NAME, or its id
        function: String,
        /// The banned activity, such as ddos or phishing
        #[arg(required_unless_present = "lift")]
        activity: Option<String>,
        /// Ask to lift the function's flag instead
        #[arg(long, conflicts_with = "activity")]
        lift: bool,
        /// Why, with a link to what shows it; up to 500 bytes, and public
        #[arg(long, value_name = "TEXT")]
        evidence: String,
    },
    /// Ask the flags committee to attest that a function is open source; it takes a deposit
    #[command(after_help = "Examples:\n  iono fn source hello --evidence https://example.org/hello.git")]
    Source {
        /// The function's name, OWNER/NAME, or its id
        function: String,
        /// Why, with a link to what shows it; up to 500 bytes, and public
        #[arg(long, value_name = "TEXT")]
        evidence: String,
    },
    /// Stake SPON on your function; above 10,000 dollars that lifts its limit on requests
    #[command(after_help = "Examples:\n  iono fn bond hello 12000\n  iono fn bond hello --notice")]
    Bond {
        /// The function's name, OWNER/NAME, or its id
        function: String,
        /// Whole SPON to add
        #[arg(group = "change", required_unless_present_any = ["notice", "withdraw", "forfeit"])]
        amount: Option<String>,
        /// Give 14 days of notice; the bond counts no more
        #[arg(long, group = "change")]
        notice: bool,
        /// Take the bond back after the notice
        #[arg(long, group = "change")]
        withdraw: bool,
        /// Give insurance the bond of a function that has been flagged for 14 days (anyone)
        #[arg(long, group = "change")]
        forfeit: bool,
    },
    /// Rate a function as the provider of one of its nodes
    #[command(
        after_help = "Examples:\n  iono fn rate 0x70997970C51812dc3A010C7d01b50e0d17dc79C8/hello 4 --provider 3"
    )]
    Rate {
        /// The function's name, OWNER/NAME, or its id
        function: String,
        /// Number of stars, 1 to 5
        #[arg(value_parser = clap::value_parser!(u8).range(1..=5))]
        stars: u8,
        /// Your provider
        #[arg(long)]
        provider: u32,
    },
}
