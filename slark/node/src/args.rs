//! The command line of `slark`.

use clap::{Args, Parser, Subcommand};
use clap_complete::Shell;
use iono_daemon::program::Options;
use iono_setup::SetupArgs;

use crate::config::Config;

/// Checks that providers have the hardware that they registered, and that they are online.
#[derive(Debug, Parser)]
#[command(name = "slark", version = iono_version::VERSION)]
pub(crate) struct Cli {
    #[command(flatten)]
    pub(crate) options: Options<Config>,
    /// The subcommand to run.
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// The subcommands of `slark`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Makes the keys and the configuration, says what to fund, and registers the operator with its licenses; can be
    /// run again at any time.
    #[command(after_help = "Example:
  slark setup --rpc https://rpc.example.org --address-book addresses.json --licenses 3 \\
    --owner-key owner.json --owner-passphrase-file owner.passphrase")]
    Setup {
        #[command(flatten)]
        args: Box<SetupArgs>,
        #[command(flatten)]
        licenses: LicenseArgs,
    },
    /// Writes the configuration, and makes the keys that are not there yet.
    Init {
        /// Replaces a configuration that is there; keys always stay.
        #[arg(long)]
        force: bool,
    },
    /// Says what is missing before the node can run; exits 1 when something is.
    Check,
    /// Follows the chain and challenges providers until it is asked to end.
    Run {
        /// Lists the places at which IONO_FAILPOINT can kill this daemon.
        #[arg(long, hide = true)]
        list_failpoints: bool,
    },
    /// Shows the present slot, the last results, and how often this operator agreed with the majority.
    Status,
    /// Writes a shell's completions to stdout.
    Completions {
        /// The shell to write completions for.
        shell: Shell,
    },
}

/// The licenses that `slark setup` gives the operator.
#[derive(Debug, Args)]
pub(crate) struct LicenseArgs {
    /// Licenses that the operator is to use: the owner's unused ones first, and the rest is bought. Without it nothing
    /// is bought.
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) licenses: Option<u32>,
    /// Tier of the licenses that are bought.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=6))]
    pub(crate) tier: u8,
}
