//! Arguments of the portal's server.

use clap::Args;

/// Open a page in the browser, to rent containers and pay with a browser wallet
///
/// The page runs on this machine and nobody else can reach it. It uses the configured chain; the browser wallet signs,
/// so no key is needed here. Ctrl-C ends it; leases continue.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  iono portal
  iono portal --port 8081 --no-open")]
pub(crate) struct Portal {
    /// Port of this machine. Browser wallets remember the page by it
    #[arg(long, default_value_t = 7460, value_name = "N")]
    pub(crate) port: u16,
    /// Only print the link
    #[arg(long)]
    pub(crate) no_open: bool,
}

/// Offer leases, jobs and the market's figures to programs on this machine, over REST
///
/// Requests need the token in IONO_HOME/serve/token, and are signed with your key. /v1/openapi.json describes them.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  iono serve --limit 20")]
pub(crate) struct Serve {
    /// Most that all requests spend until the server ends, in whole tokens
    #[arg(long, value_name = "AMOUNT")]
    pub(crate) limit: String,
    /// Symbol, number or address of the payment token
    #[arg(long)]
    pub(crate) token: Option<String>,
    /// Port of this machine; 0 for any
    #[arg(long, default_value_t = 7461, value_name = "N")]
    pub(crate) port: u16,
}
