//! `storage-node`: a holder. It keeps pieces and journals of vaults, which it cannot read, and redeems their rent for
//! its provider. docs/operating/storage-nodes.md says how to run it.
//!
//! # Where to read what
//! A holder answers the requests in [`api`], and does the rest in each [`round`].
//!
//! | question | module |
//! |---|---|
//! | What does a vault owe, when is it unpaid, and when is a voucher redeemed? | [`iono_storage_rules::money::ledger`], applied by [`rent`] |
//! | Which vaults, writes, reads and receipts are accepted? | [`admission`] and [`unreceipted`] |
//! | When is a piece or a vault deleted? | [`expiry`] |
//! | How do pieces come and go? | [`upload`] and [`download`], with [`files`] and [`receipts`] |
//! | When does a damaged piece count again? | [`recheck`] |
//! | How do vaults and commits come? | [`attach`] and [`journal`] |
//! | How is damage found that no reader has met? | [`scrub`] |
//! | How does the holder leave? | [`drain`] |
//! | What is stored? | [`vault`] and `schema.sql` |
//!
//! How much a holder gets is decided by the vault's indexer, in its module `pay`. Rent and expiry go by the chain's time,
//! called `now`. Grants and receipts go by this machine's clock, called `unix_now`.

mod admission;
mod api;
mod attach;
mod commands;
mod config;
mod download;
mod drain;
mod drain_command;
mod expiry;
mod files;
mod journal;
mod node;
mod parts;
mod pins;
mod prizes;
mod receipts;
mod recheck;
mod rent;
mod round;
mod scrub;
mod signable;
mod undo;
mod unreceipted;
mod upload;
mod vault;

use std::process::ExitCode;

use anyhow::Result;
use clap::{CommandFactory as _, Parser, Subcommand};
use iono_daemon::program::{self, Options};

use crate::config::Config;

/// Fail-points of this daemon, besides those of the chain crate.
const FAIL_POINTS: &[&str] = &[
    "storage.after_file",
    "storage.after_piece",
    "storage.before_promise",
    "storage.before_commit",
    "storage.after_commit",
];

/// Stores pieces of vaults for rent.
#[derive(Debug, Parser)]
#[command(name = "storage-node", version = iono_version::VERSION)]
struct Cli {
    #[command(flatten)]
    options: Options<Config>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Creates its key, and prints the line for the provider's configuration.
    Init,
    /// Says what is missing before it can run; exits 1 when something is.
    Check,
    /// Serves vaults until it is asked to end.
    Run {
        /// Names of the places at which IONO_FAILPOINT can kill this daemon.
        #[arg(long, hide = true)]
        list_failpoints: bool,
    },
    /// Shows each vault with its bytes and rent.
    Status,
    /// Lets the holder leave: it takes no new vaults, and indexers move its pieces. Shows how far that is.
    Drain {
        /// Whether to drain; without it, nothing is changed.
        state: Option<drain_command::OnOff>,
    },
    /// Lets it go on without data that is lost for good; until then it waits for its disk.
    AcceptLoss,
    /// Prints the completions for a shell.
    Completions {
        /// The shell for which completions are printed.
        shell: clap_complete::Shell,
    },
}

#[tokio::main]
async fn main() -> ExitCode {
    program::run(dispatch(Cli::parse())).await
}

async fn dispatch(Cli { options, command }: Cli) -> Result<ExitCode> {
    match command {
        Command::Init => options.print(&commands::init(&options.settings()?).await?)?,
        Command::Check => return options.check(commands::check).await,
        Command::Run { list_failpoints: true } => options.print_fail_points(FAIL_POINTS)?,
        Command::Run { .. } => commands::run(options.settings()?).await?,
        Command::Drain { state } => options.print(&drain_command::run(&options.settings()?, state).await?)?,
        Command::AcceptLoss => options.print(&commands::accept_loss(&options.settings()?).await?)?,
        Command::Completions { shell } => {
            clap_complete::generate(shell, &mut Cli::command(), "storage-node", &mut std::io::stdout());
        }
        Command::Status => options.print(&commands::status(&options.settings()?).await?)?,
    }
    Ok(ExitCode::SUCCESS)
}
