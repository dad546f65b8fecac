//! Turns the commands of a proposal, such as `admin terms set commission=1500`, into calls of contracts. Each command
//! runs as a dry run in the name of the executor, which is the contract that will carry out the proposal. The
//! transactions that it would send become the calls.

use std::sync::Arc;

use clap::Parser as _;
use iono_admin::proposals::{self, Executor, not_by_vote};
use iono_client::governance::Call;
use iono_client::tx::PlannedStep;
use iono_client::{Error, ErrorKind, Result};

use crate::args::admin::{Admin, Stage};
use crate::args::provider::Provider;
use crate::args::{Cli, Command, Global, Program};
use crate::commands::{admin, provider};
use crate::context::Context;
use crate::output::Output;

pub(super) async fn calls(context: &Context, executor: Executor, commands: &[String]) -> Result<Vec<Call>> {
    proposals::require_government_by_votes(context.client().await?.chain()).await?;
    let global = Global { dry_run: true, ..context.global.clone() };
    let quiet_output = Output::new(false, true);
    let dry_run = Context::for_account(global, Arc::new(executor), quiet_output)?;
    let mut planned = Vec::new();
    for command in commands {
        match plan(&dry_run, command).await {
            Ok(steps) => planned.extend(steps),
            Err(failure) => {
                return Err(Error { message: format!("`{command}`: {}", failure.message), ..failure });
            }
        }
    }
    proposals::calls(planned)
}

/// The transactions that a command would send.
async fn plan(dry_run: &Context, command: &str) -> Result<Vec<PlannedStep>> {
    let ended = match parse(command)? {
        Program::Command(Command::Admin(
            Admin::Deploy(_)
            | Admin::Paymaster(_)
            | Admin::Verify(_)
            | Admin::HandOver { .. }
            | Admin::Stage(Stage::Install(_)),
        )) => {
            return Err(not_by_vote());
        }
        Program::Command(Command::Admin(args)) => admin::run(dry_run, args).await,
        Program::Command(Command::Provider(args @ (Provider::Approve { .. } | Provider::Reject { .. }))) => {
            provider::run(dry_run, args).await
        }
        _ => return Err(not_by_vote()),
    };
    // A dry run that would send something ends with an error that has the plan.
    match ended {
        Err(Error { plan: Some(plan), .. }) if !plan.transactions.is_empty() => Ok(plan.transactions),
        Err(error) if error.plan.is_none() => Err(error),
        _ => Err(Error::new(ErrorKind::Usage, "it changes nothing")),
    }
}

/// Parses a command line, with or without the program's name.
fn parse(command: &str) -> Result<Program> {
    let words = shlex::split(command).ok_or_else(|| Error::new(ErrorKind::Usage, "a quote is not closed"))?;
    let arguments = words.iter().map(String::as_str).skip_while(|word| *word == "iono");
    match Cli::try_parse_from(std::iter::once("iono").chain(arguments)) {
        Ok(parsed) => Ok(parsed.program),
        Err(error) => {
            // The later paragraphs explain the usage.
            let text = error.to_string();
            let first_paragraph = text.split("\n\n").next().unwrap_or_default();
            Err(Error::new(ErrorKind::Usage, first_paragraph.trim_start_matches("error: ")))
        }
    }
}
