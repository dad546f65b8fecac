//! Arguments of `iono devnet`.

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand};
use iono_devnet::{BaseFee, Service};

/// Start a network on this machine: a chain, providers, and a key with test money
///
/// It needs `provider` and `matchmaker` beside this program or on the PATH, Anvil and Docker. The network runs in the
/// background, with its chain at http://127.0.0.1:8545, and keeps its leases and data from one start to the next. While
/// IONO_HOME has no configuration, all commands use it; otherwise those with --devnet do. Each home can
/// have one devnet, and with --port several run side by side.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  iono devnet
  iono devnet --with storage,functions
  iono devnet --fresh
  iono --home second devnet --port 9545
  iono devnet stop")]
pub(crate) struct Devnet {
    #[command(subcommand)]
    pub(crate) command: Option<DevnetCommand>,
    /// Add services; they stay until the devnet is deleted
    #[arg(long, value_name = "SERVICES", value_delimiter = ',', value_parser = service())]
    pub(crate) with: Vec<Service>,
    /// Port of a new devnet's chain; with another than 8545, all other ports are taken from the free ones
    #[arg(long, env = "IONO_DEVNET_PORT", hide_env_values = true)]
    pub(crate) port: Option<u16>,
    /// Launch a new devnet's market with only these stages, such as leases; it needs forge
    #[arg(long, env = "IONO_DEVNET_STAGES", hide_env_values = true, value_delimiter = ',')]
    pub(crate) stages: Vec<String>,
    /// Delete the devnet with its chain, leases and data first
    #[arg(long)]
    pub(crate) fresh: bool,
    /// Do not return, and stop the devnet on Ctrl-C
    #[arg(long)]
    pub(crate) foreground: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DevnetCommand {
    /// Show the devnet and whether its daemons are ready; exits with 1 unless all are
    #[command(after_help = "Example:\n  iono devnet status")]
    Status,
    /// Stop the chain, the daemons and the containers of leases
    #[command(after_help = "Examples:\n  iono devnet stop\n  iono devnet stop --delete")]
    Stop {
        /// Also delete the chain, the devnet's keys, and all containers and volumes of its leases
        #[arg(long)]
        delete: bool,
    },
    /// Move the clock of the chain, the daemons and iono forward; it cannot go back
    #[command(after_help = "Examples:\n  iono devnet advance 8d\n  iono devnet advance 90m")]
    Advance {
        /// How far to move the clock, such as 90m, 12h or 8d
        #[arg(value_name = "TIME", value_parser = super::seconds, allow_hyphen_values = true)]
        seconds: u32,
    },
    /// Set the base fee of all further blocks; a new devnet has 0.01 gwei
    #[command(after_help = "Examples:\n  iono devnet gas 5\n  iono devnet gas 0.005")]
    Gas {
        /// The base fee in gwei
        #[arg(value_name = "GWEI", allow_negative_numbers = true)]
        base_fee: BaseFee,
    },
    /// Show what the devnet's daemons have logged
    #[command(after_help = "Examples:\n  iono devnet logs\n  iono devnet logs provider-1 --follow")]
    Logs {
        /// A daemon, `anvil` or `supervisor` [default: all]
        name: Option<String>,
        /// Number of lines from the end of each log
        #[arg(long, short = 'n', default_value_t = 20)]
        lines: usize,
        /// Go on with new lines until Ctrl-C
        #[arg(long, short)]
        follow: bool,
    },
    /// Print a manifest of a web server that runs in the devnet's image
    #[command(after_help = "Example:\n  iono devnet manifest > hello.yaml")]
    Manifest,
}

fn service() -> impl TypedValueParser<Value = Service> {
    PossibleValuesParser::new(Service::ALL.map(Service::name)).try_map(|name| {
        Service::ALL.into_iter().find(|service| service.name() == name).ok_or("no such service")
    })
}
