//! The command line of `slark`.

use clap::{Parser, Subcommand};
use clap_complete::Shell;
use iono_daemon::program::Options;

use crate::config::Config;

/// Checks that providers have the hardware that they registered, and that they are online.
#[derive(Debug, Parser)]
#[command(name = "slark", version)]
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
    /// Writes the configuration, and makes the keys that are not there yet.
    Init {
        /// Replaces a configuration that is there; keys always stay.
        #[arg(long)]
        force: bool,
    },
    /// Says what is missing before it can run; exits 1 when something is.
    Check,
    /// Follows the chain and challenges providers until it is asked to end.
    Run {
        /// Names of the places at which IONO_FAILPOINT can kill this daemon.
        #[arg(long, hide = true)]
        list_failpoints: bool,
    },
    /// Shows the present slot, the last results, and how often this operator agreed with the majority.
    Status,
    /// Writes a shell's completions to stdout.
    Completions {
        /// Which shell.
        shell: Shell,
    },
}
