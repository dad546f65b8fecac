//! `slark`: checks that providers have the hardware that they registered, and that they are online. Each hour the
//! operators challenge a part of the providers, count their votes, and report the results to `ChallengeManager`. After
//! each era they sign its records, from which rewards and tiers follow. See docs/slark.md.

mod anchor;
mod api;
mod args;
mod ballot;
mod chain_state;
mod check;
mod claims;
mod config;
mod eras;
mod follow;
mod init;
mod journal;
mod judgement;
mod keeper;
mod leases;
mod node;
mod observation;
mod proposal;
mod provider_check;
mod question;
mod report;
mod run;
mod secrets;
mod seeds;
mod settlement;
mod signatures;
mod signing;
mod slot;
mod slot_work;
mod status;
mod transfer;

use std::process::ExitCode;

use anyhow::Result;
use clap::{CommandFactory as _, Parser as _};
use iono_operator_node::program::{self, print_result};

use args::{Cli, Command};
use config::Config;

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

async fn dispatch(cli: Cli) -> Result<ExitCode> {
    let config = || Config::load(&cli.config, std::env::vars(), &cli.set);
    match cli.command {
        Command::Init { force } => print_result(cli.json, &init::run(&cli.config, force).await?)?,
        Command::Run { list_failpoints: true } => {
            program::print_fail_points(cli.json, &[FAIL_POINTS, iono_chain::FAIL_POINTS])?;
        }
        Command::Run { .. } => run::run(config()?).await?,
        Command::Status => print_result(cli.json, &status::read(&config()?).await?)?,
        Command::Check => {
            let findings = check::run(config()).await;
            print_result(cli.json, &findings)?;
            return Ok(if findings.passed() { ExitCode::SUCCESS } else { ExitCode::FAILURE });
        }
        Command::Completions { shell } => {
            clap_complete::generate(shell, &mut Cli::command(), "slark", &mut std::io::stdout());
        }
    }
    Ok(ExitCode::SUCCESS)
}
