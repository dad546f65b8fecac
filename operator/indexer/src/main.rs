//! `indexer`: orders the commits of vaults, chooses their holders, and audits, repairs and pays them. It cannot read
//! names or content, and its database can be rebuilt from the holders. docs/operating/storage-nodes.md says how to run it.
//!
//! # Where to read what
//! Begin with [`round`]: it has all of a vault's work in its order.
//!
//! | question | module |
//! |---|---|
//! | When is a holder paid, and how much? | [`pay`], with the money in [`channels`] |
//! | When is a holder audited, and what does a late answer count? | [`audit`], after its [`heartbeat`] |
//! | When is a holder healthy, silent or failed? | [`iono_storage_rules::holders`] |
//! | Which providers become holders, and when do they leave? | [`placement`] |
//! | When is a piece copied, and when is a copy deleted? | [`repair`] and [`surplus`] |
//! | When is a commit accepted and acknowledged? | [`managed`], then [`journal`] |
//! | Which indexer manages a fund? | [`mandate`] and [`standby`] |
//! | What is stored? | [`vault`], with its [`members`] and its [`index`] |
//! | Which requests are there? | [`api`] and [`sharing`], which find a vault in the [`node`] |
//!
//! Rules are functions without I/O, and their tests are tables of cases. Rent and retention go by the chain's time,
//! called `now`. Silence and readers' sessions go by this machine's clock, called `unix_now`.

mod api;
mod audit;
mod channels;
mod commands;
mod config;
mod database;
mod heartbeat;
mod index;
mod journal;
mod managed;
mod mandate;
mod members;
mod naming;
mod node;
mod parts;
mod pay;
mod pins;
mod placement;
mod progress;
mod repair;
mod round;
mod sharing;
mod standby;
mod surplus;
mod undo;
mod vault;

use std::process::ExitCode;

use anyhow::{Context as _, Result};
use clap::{CommandFactory as _, Parser, Subcommand};
use iono_daemon::program::{self, Options};

use crate::config::Config;

/// Fail-points of this daemon, besides those of the chain crate.
const FAIL_POINTS: &[&str] = &[
    "indexer.before_promises",
    "indexer.after_commit",
    "indexer.after_push",
    "indexer.after_open",
    "indexer.after_copy",
];

/// Places, audits, repairs and pays for vaults while their owners are offline.
#[derive(Debug, Parser)]
#[command(name = "indexer", version = iono_version::VERSION)]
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
        Command::AcceptLoss => options.print(&commands::accept_loss(&options.settings()?).await?)?,
        Command::Completions { shell } => {
            clap_complete::generate(shell, &mut Cli::command(), "indexer", &mut std::io::stdout());
        }
        Command::Remove(reported) => {
            let config = options.settings()?;
            let database = database::open_for_command(&config).await?;
            let database = database.context("this indexer has never run, so it has no link and no site")?;
            options.print(&sharing::remove(&database, config.sharing.as_ref(), reported).await?)?;
        }
        Command::Status => options.print(&commands::status(&options.settings()?).await?)?,
    }
    Ok(ExitCode::SUCCESS)
}

#[cfg(test)]
mod fixtures;
