//! The command line of `matchmaker`.

use clap::{Parser, Subcommand};
use clap_complete::Shell;
use iono_daemon::program::Options;
use iono_setup::SetupArgs;

use crate::config::Config;

/// Resolves orders as soon as their seed exists and earns the match fee.
#[derive(Debug, Parser)]
#[command(name = "matchmaker", version = iono_version::VERSION)]
pub(crate) struct Cli {
    #[command(flatten)]
    pub(crate) options: Options<Config>,
    /// What to do.
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// What to do.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Makes the key and the configuration, and says what to fund; can be run again at any time.
    #[command(
        after_help = "Example:\n  matchmaker setup --rpc https://rpc.example.org --address-book addresses.json"
    )]
    Setup {
        #[command(flatten)]
        args: Box<SetupArgs>,
        /// Also joins the quorum as an operator, and stakes until the operator has so many SPON.
        #[arg(long, value_name = "SPON")]
        stake: Option<String>,
    },
    /// Follows the chain and resolves orders until it is asked to end.
    Run {
        /// Names of the places at which IONO_FAILPOINT can kill this daemon.
        #[arg(long, hide = true)]
        list_failpoints: bool,
    },
    /// Shows how far it has followed, what is open and what it has earned.
    Status,
    /// Says what is missing before it can run; exits 1 when something is.
    Check,
    /// Writes a shell's completions to stdout.
    Completions {
        /// The shell to write completions for.
        shell: Shell,
    },
}
