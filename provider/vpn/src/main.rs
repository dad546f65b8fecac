//! `vpn-node`: an exit. It passes the traffic of users' devices to the internet, and bills it by the byte. See
//! docs/operating/vpn-exit.md.
//!
//! A user pays with a pass, which is a channel of `UsageBook`. The rules about money do no I/O: [`admission`] decides
//! which passes the exit takes, [`record`] how much a pass may use and what it owes, and [`claim`] when the exit redeems
//! and closes. [`api`] and [`billing`] act on them. The traffic goes through [`tunnels`] or [`proxy`].

mod admission;
mod api;
mod billing;
mod claim;
mod commands;
mod config;
mod earnings;
mod exit;
mod free_rpcs;
mod keys;
mod pass;
mod payout;
mod policy;
mod proxy;
mod record;
mod serve;
mod store;
mod tunnels;

use std::process::ExitCode;

use alloy::primitives::B256;
use anyhow::Result;
use clap::{CommandFactory as _, Parser, Subcommand};
use iono_daemon::program::{self, Options};

use crate::config::Config;

/// Sells traffic to users of the VPN.
#[derive(Debug, Parser)]
#[command(name = "vpn-node", version = iono_version::VERSION)]
struct Cli {
    #[command(flatten)]
    options: Options<Config>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Creates the exit's key, and prints the line for the provider's configuration.
    Init,
    /// Says what is missing before the exit can run; exits 1 when something is.
    Check,
    /// Serves passes until it is asked to end.
    Run,
    /// Shows each pass with its bytes and devices.
    Status,
    /// Shows what passes have paid, with fees and gas.
    Earnings,
    /// Has the daemon stop a pass, bill it, and return the rest to its user.
    End {
        /// The id of the pass, from `status`.
        pass: B256,
    },
    /// Lets the exit go on without data that is lost for good; until then it waits for its disk.
    AcceptLoss,
    /// Prints the completions for a shell.
    Completions {
        /// The shell to print completions for.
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
        Command::Run => serve::run(options.settings()?).await?,
        Command::Status => options.print(&commands::status(&options.settings()?).await?)?,
        Command::Earnings => options.print(&earnings::read(&options.settings()?).await?)?,
        Command::End { pass } => options.print(&commands::end(&options.settings()?, pass).await?)?,
        Command::AcceptLoss => options.print(&commands::accept_loss(&options.settings()?).await?)?,
        Command::Completions { shell } => {
            clap_complete::generate(shell, &mut Cli::command(), "vpn-node", &mut std::io::stdout());
        }
    }
    Ok(ExitCode::SUCCESS)
}
