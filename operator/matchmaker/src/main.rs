//! `matchmaker`: a keeper that resolves each order as soon as its seed exists and earns the match fee. With a BLS
//! key it is also an operator of the quorum, which matches many orders in one transaction. It cannot choose the
//! winner, which is a pure function of the chain's storage and the seed. See docs/operating/matchmaker.md.

mod api;
mod args;
mod auctions;
mod check;
mod config;
mod follow;
mod journal;
mod keeper;
mod leases;
mod market;
mod operator;
mod peers;
mod pruning_sender;
mod reader;
mod roster;
mod run;
mod setup;
mod stake_sync;
mod state;
mod status;
mod task;
mod view;
mod watch;

use std::process::ExitCode;

use anyhow::Result;
use clap::{CommandFactory as _, Parser as _};
use iono_daemon::program;

use args::{Cli, Command};

/// Fail-points of this daemon, besides those of the chain crate.
const FAIL_POINTS: &[&str] = &[
    "matchmaker.started",
    "matchmaker.before_commit",
    "matchmaker.after_commit",
    "matchmaker.before_resolve",
    "matchmaker.after_resolve",
    "matchmaker.before_expire",
    "matchmaker.after_expire",
    "matchmaker.before_sign",
    "matchmaker.after_sign",
    "matchmaker.before_share",
    "matchmaker.after_share",
    "matchmaker.before_submit",
    "matchmaker.after_submit",
    "matchmaker.before_seed",
    "matchmaker.after_seed",
];

#[tokio::main(flavor = "multi_thread", worker_threads = 2)]
async fn main() -> ExitCode {
    let cli = Cli::parse();
    program::run(dispatch(cli)).await
}

async fn dispatch(Cli { options, command }: Cli) -> Result<ExitCode> {
    match command {
        Command::Setup { args, stake } => {
            let report =
                setup::run(&options, &args, stake.as_deref()).await.map_err(iono_setup::with_hint)?;
            options.print(&report)?;
            return report.outcome();
        }
        Command::Run { list_failpoints: true } => options.print_fail_points(FAIL_POINTS)?,
        Command::Run { .. } => Box::pin(run::run(options.settings()?)).await?,
        Command::Status => options.print(&status::read(&options.settings()?).await?)?,
        Command::Check => return options.check(check::run).await,
        Command::Completions { shell } => {
            clap_complete::generate(shell, &mut Cli::command(), "matchmaker", &mut std::io::stdout());
        }
    }
    Ok(ExitCode::SUCCESS)
}
