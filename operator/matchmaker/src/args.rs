//! The command line of `matchmaker`.

use clap::{Parser, Subcommand};
use clap_complete::Shell;
use iono_daemon::program::Options;

use crate::config::Config;

/// Resolves orders as soon as their seed exists and earns the match fee.
#[derive(Debug, Parser)]
#[command(name = "matchmaker", version)]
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
        /// Which shell.
        shell: Shell,
    },
}
