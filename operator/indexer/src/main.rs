//! `indexer`: orders the commits of vaults, chooses their holders, audits, repairs and pays them. It cannot read names
//! or content, and its database can be rebuilt from the holders. See docs/storage-nodes.md.

mod account;
mod api;
mod audit;
mod candidate;
mod channels;
mod commands;
mod commits;
mod config;
mod copies;
mod database;
mod deposit;
mod fee;
mod heartbeat;
mod journal;
mod member;
mod node;
mod open_audit;
mod proof;
mod recruit;
mod rent;
mod repair;
mod round;
mod sharing;
mod standby;
mod surplus;
mod traffic;
mod unused;
mod vault;
mod verdict;

use std::process::ExitCode;

use anyhow::Result;
use clap::{CommandFactory as _, Parser, Subcommand};
use iono_daemon::program::{self, Options};

use crate::config::Config;

/// Fail-points of this daemon, besides those of the chain crate.
const FAIL_POINTS: &[&str] =
    &["indexer.after_commit", "indexer.after_push", "indexer.after_open", "indexer.after_copy"];

/// Places, audits, repairs and pays for vaults while their owners are offline.
#[derive(Debug, Parser)]
#[command(name = "indexer", version)]
struct Cli {
    #[command(flatten)]
    options: Options<Config>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Creates its key, and prints what owners pass to `iono storage init`.
    Init,
    /// Says what is missing before it can run; exits 1 when something is.
    Check,
    /// Manages vaults until it is asked to end.
    Run {
        /// Names of the places at which IONO_FAILPOINT can kill this daemon.
        #[arg(long, hide = true)]
        list_failpoints: bool,
    },
    /// Shows each vault with its commits, slices and holders.
    Status,
    /// Takes a reported link or site down, also while it runs.
    Remove(sharing::Reported),
    /// Prints the completions for a shell.
    Completions {
        /// Which shell.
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
        Command::Completions { shell } => {
            clap_complete::generate(shell, &mut Cli::command(), "indexer", &mut std::io::stdout());
        }
        Command::Remove(reported) => {
            options.print(&sharing::remove(&database::open(&options.settings()?).await?, reported).await?)?
        }
        Command::Status => options.print(&commands::status(&options.settings()?).await?)?,
    }
    Ok(ExitCode::SUCCESS)
}
