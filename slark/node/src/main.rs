//! `slark`: checks that providers have the hardware that they registered, and that they are online. Each hour the
//! operators challenge a part of the providers, count their votes, and report the results to `ChallengeManager`. After
//! each era they sign its records, from which rewards and tiers follow. See docs/operating/slark-node.md.

mod admission;
mod anchor;
mod api;
mod api_error;
mod args;
mod ballot;
mod batch;
mod calendar;
mod chain_state;
mod check;
mod claims;
mod config;
mod endpoint_check;
mod eras;
mod fetch;
mod follow;
mod init;
mod journal;
mod judgement;
mod keeper;
mod keeper_wait;
mod measurements;
mod node;
mod observation;
mod peer_request;
mod proposal;
mod provider_check;
mod question;
mod report;
mod round;
mod run;
mod secrets;
mod seeds;
mod settlement;
mod setup;
mod signatures;
mod signing;
mod slot;
mod slot_work;
mod spot_check;
mod spot_check_config;
mod status;
mod transfer;
mod upkeep;
mod voting;

use std::process::ExitCode;

use anyhow::Result;
use clap::{CommandFactory as _, Parser as _};
use iono_daemon::program;

use args::{Cli, Command};

/// Fail-points of this daemon, besides those of the chain crate.
const FAIL_POINTS: &[&str] = &[
    "slark.started",
    "slark.before_commit",
    "slark.after_commit",
    "slark.before_anchor",
    "slark.after_anchor",
    "slark.before_question",
    "slark.after_question",
    "slark.before_ballot",
    "slark.before_sign",
    "slark.after_sign",
    "slark.before_report",
    "slark.after_report",
    "slark.before_settle",
    "slark.after_settle",
    "slark.before_close",
    "slark.after_close",
    "slark.after_apply",
    "slark.after_claim",
];

#[tokio::main]
async fn main() -> ExitCode {
    let cli = Cli::parse();
    program::run(dispatch(cli)).await
}

async fn dispatch(Cli { options, command }: Cli) -> Result<ExitCode> {
    match command {
        Command::Setup { args, licenses } => {
            let report = setup::run(&options, &args, &licenses).await.map_err(iono_setup::with_hint)?;
            options.print(&report)?;
            return report.outcome();
        }
        Command::Init { force } => options.print(&init::run(&options.config, force).await?)?,
        Command::Run { list_failpoints: true } => options.print_fail_points(FAIL_POINTS)?,
        Command::Run { .. } => run::run(options.settings()?).await?,
        Command::Status => options.print(&status::read(&options.settings()?).await?)?,
        Command::Check => return options.check(check::run).await,
        Command::Completions { shell } => {
            clap_complete::generate(shell, &mut Cli::command(), "slark", &mut std::io::stdout());
        }
    }
    Ok(ExitCode::SUCCESS)
}
