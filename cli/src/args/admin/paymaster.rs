//! Arguments for a market's paymaster.

use alloy::primitives::Address;
use alloy::primitives::utils::{ParseUnits, parse_units};
use clap::{Args, Subcommand};
use iono_primitives::parse_address;
use url::Url;

/// Let keys without ether send, and write that into the address book
#[derive(Debug, Subcommand)]
pub(crate) enum Paymaster {
    /// Pay the gas of a testnet's users, up to daily caps
    ///
    /// It deploys a sponsor that belongs to your key. Run it again to change the caps or the bundlers, or to top up the
    /// deposit. Anybody can use up the daily cap, so do not use it with ether that has a value.
    #[command(after_help = "\
Example:
  iono admin paymaster sponsor https://bundler.example.org --deposit 1 --daily-cap 0.1 --account-cap 0.01")]
    Sponsor(Sponsor),
    /// Let users pay their gas in a token, through Circle's paymaster; this sends nothing
    #[command(after_help = "Example:\n  iono admin paymaster token https://bundler.example.org")]
    Token {
        #[command(flatten)]
        bundlers: Bundlers,
        /// A paymaster with Circle's interface, for EntryPoint 0.8 [default: Circle's, on Base and Base Sepolia]
        #[arg(long, value_parser = parse_address)]
        address: Option<Address>,
    },
    /// End your sponsor and take back its deposit; run it again a day later for its stake
    #[command(after_help = "Example:\n  iono admin paymaster close")]
    Close,
}

#[derive(Debug, Args)]
pub(crate) struct Sponsor {
    #[command(flatten)]
    pub(crate) bundlers: Bundlers,
    /// Top up the ether that pays for gas to this sum
    #[arg(long, value_name = "ETHER", value_parser = wei)]
    pub(crate) deposit: u128,
    /// What all accounts together may spend in a day
    #[arg(long, value_name = "ETHER", value_parser = wei)]
    pub(crate) daily_cap: u128,
    /// What one account may spend in a day
    #[arg(long, value_name = "ETHER", value_parser = wei)]
    pub(crate) account_cap: u128,
    /// Top up the stake that bundlers ask for to this sum; it is never spent
    #[arg(long, value_name = "ETHER", value_parser = wei, default_value = "0.1")]
    pub(crate) stake: u128,
}

#[derive(Debug, Args)]
pub(crate) struct Bundlers {
    /// The bundlers, in the order in which users try them. The address book is public, so name none with a key of yours
    #[arg(value_name = "BUNDLER_URL", required = true)]
    pub(crate) urls: Vec<Url>,
}

fn wei(ether: &str) -> Result<u128, &'static str> {
    let wei = match parse_units(ether, "ether") {
        Ok(ParseUnits::U256(wei)) => u128::try_from(wei).ok(),
        Ok(ParseUnits::I256(_)) | Err(_) => None,
    };
    wei.filter(|wei| *wei > 0).ok_or("write an amount of ether above 0, such as 0.05")
}
