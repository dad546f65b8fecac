//! The command line of `fizz`: results go to stdout, messages to stderr; `--json` makes the result
//! machine-readable.

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand};
use clap_complete::Shell;
use iono_host::program::who_args::WhoArgs;

/// Lends a machine's spare capacity out on Ionosphere, from behind any router: runs containers for a provider's gateway,
/// which pays a share of each lease.
#[derive(Debug, Parser)]
#[command(name = "fizz", version = iono_version::VERSION, after_help = GETTING_STARTED)]
pub struct Cli {
    /// Settings that hold for every command.
    #[command(flatten)]
    pub common: Common,
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

const GETTING_STARTED: &str = "First hour:
  fizz init                                      write /etc/ionosphere/fizz.toml, then edit it
  fizz pin                                       the key to register this machine with
  fizz check                                     what is still missing
  fizz run                                       connect and serve";

/// Settings that hold for every command.
#[derive(Debug, Args)]
pub struct Common {
    /// Configuration file.
    #[arg(long, short, global = true, env = "IONO_FIZZ_CONFIG", default_value = "/etc/ionosphere/fizz.toml")]
    pub config: PathBuf,
    /// Overrides one setting; may be repeated.
    #[arg(long = "set", global = true, value_name = "SECTION.KEY=VALUE")]
    pub set: Vec<String>,
    /// Prints the result as JSON on stdout.
    #[arg(long, global = true)]
    pub json: bool,
}

/// What to do.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Writes a commented configuration file.
    #[command(after_help = "Example:\n  fizz init --config ./fizz.toml")]
    Init {
        /// Replaces a file that is there.
        #[arg(long)]
        force: bool,
    },
    /// Shows the pin of this machine's key, and makes the key if there is none: the registry must know it.
    #[command(after_help = "Example:\n  fizz pin\n  fizz pin --json | jq -r .hex")]
    Pin,
    /// Says what is missing before this machine can earn; exits 1 when something is.
    #[command(after_help = "Example:\n  fizz check --json | jq '.[] | select(.ok | not)'")]
    Check,
    /// Connects, runs workloads, serves tenants; until SIGTERM, which leaves the workloads running.
    #[command(
        after_help = "Example:\n  fizz run --set bidding.enabled=false\n\nSIGHUP reads prices and shares again."
    )]
    Run,
    /// Names the lease, the escrow account and its owner that a connection from this machine belongs to.
    #[command(after_help = "Example:\n  fizz who --at '2027-01-05 03:20:11' --to 203.0.113.7")]
    Who(WhoArgs),
    /// Stops all leases and unmounts their volumes, for a backup or a move. They go on when the daemon starts.
    #[command(after_help = "Example:\n  systemctl stop fizz\n  fizz detach")]
    Detach,
    /// Gives up what data_dir and runtime.data_dir have lost, so that this machine takes leases again.
    #[command(after_help = "Example:\n  systemctl stop fizz\n  fizz accept-loss")]
    AcceptLoss,
    /// Writes what the shell needs to complete commands.
    #[command(after_help = "Example:\n  fizz completions bash > /etc/bash_completion.d/fizz")]
    Completions {
        /// The shell to write completions for.
        shell: Shell,
    },
}
