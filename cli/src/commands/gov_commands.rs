//! Turns the commands of a proposal into calls: each runs as its executor would run it with `--dry-run`.

use std::sync::Arc;

use alloy::primitives::{Address, Bytes, U256};
use alloy::rpc::types::TransactionRequest;
use alloy_dyn_abi::TypedData;
use async_trait::async_trait;
use clap::Parser as _;
use iono_bindings::IAccessManager;
use iono_client::account::{Account, SentTransaction};
use iono_client::chain::{CallContext, Chain};
use iono_client::governance::Call;
use iono_client::tx::{PlannedStep, Step};
use iono_client::{Error, ErrorKind, Result};

use super::{admin, provider};
use crate::args::admin::Admin;
use crate::args::provider::Provider;
use crate::args::{Cli, Command, Global, Program};
use crate::context::Context;
use crate::output::Output;

/// Steps that replace a whole set of values, so that a second one would undo the first.
const REPLACING_STEPS: [&str; 3] = ["set_terms", "set_rules", "set_emission"];

/// `executor` is the timelock, or the contract of amendments.
pub(super) async fn calls(
    context: &Context,
    chain: &Chain,
    executor: Address,
    commands: &[String],
) -> Result<Vec<Call>> {
    let (manager, mut governs) = (IAccessManager::new(chain.book.access_manager, &chain.rpc), false);
    for account in [chain.book.timelock, chain.book.amendments].into_iter().flatten() {
        governs |= manager.hasRole(0, account).call().await.or_call("cannot read the roles")?.isMember;
    }
    if !governs {
        return Err(Error::new(ErrorKind::Refused, "votes do not govern this market yet")
            .hint("its administrator allows them with `iono admin hand-over`"));
    }
    let global = Global { dry_run: true, ..context.global.clone() };
    let context = Context::for_account(global, Arc::new(Executor(executor)), Output::new(false, true))?;
    let mut planned = Vec::new();
    for command in commands {
        let steps = plan(&context, command).await;
        planned.extend(
            steps.map_err(|failure| Error {
                message: format!("`{command}`: {}", failure.message),
                ..failure
            })?,
        );
    }
    if REPLACING_STEPS.iter().any(|name| planned.iter().filter(|one| one.step == *name).count() > 1) {
        return Err(Error::new(ErrorKind::Usage, "one of these commands would undo another")
            .hint("change the terms, the rules or the emission in one command each"));
    }
    Ok(planned.into_iter().map(|PlannedStep { to, data, .. }| Call { to, ether: U256::ZERO, data }).collect())
}

async fn plan(context: &Context, command: &str) -> Result<Vec<PlannedStep>> {
    let words = shlex::split(command).ok_or_else(|| Error::new(ErrorKind::Usage, "a quote is not closed"))?;
    let words = words.iter().map(String::as_str).skip_while(|word| *word == "iono");
    let parsed = Cli::try_parse_from(std::iter::once("iono").chain(words)).map_err(|error| {
        let text = error.to_string();
        Error::new(
            ErrorKind::Usage,
            text.split("\n\n").next().unwrap_or_default().trim_start_matches("error: "),
        )
    })?;
    let ended = match parsed.program {
        Program::Command(Command::Admin(Admin::Deploy(_) | Admin::Verify(_) | Admin::HandOver { .. })) => {
            return Err(not_by_vote());
        }
        Program::Command(Command::Admin(args)) => admin::run(context, args).await,
        Program::Command(Command::Provider(args @ (Provider::Approve { .. } | Provider::Reject { .. }))) => {
            provider::run(context, args).await
        }
        _ => return Err(not_by_vote()),
    };
    match ended {
        Err(Error { plan: Some(plan), .. }) if !plan.transactions.is_empty() => Ok(plan.transactions),
        Err(error) if error.plan.is_none() => Err(error),
        _ => Err(Error::new(ErrorKind::Usage, "it changes nothing")),
    }
}

fn not_by_vote() -> Error {
    Error::new(ErrorKind::Usage, "a vote cannot do this").hint("docs/governance.md lists what it can")
}

/// A contract has no key, so it can only be simulated.
struct Executor(Address);

#[async_trait]
impl Account for Executor {
    fn address(&self) -> Address {
        self.0
    }

    async fn sign(&self, _: &str, _: &TypedData) -> Result<Bytes> {
        Err(not_by_vote())
    }

    async fn send(&self, _: &Chain, _: &Step, _: TransactionRequest) -> Result<SentTransaction> {
        Err(not_by_vote())
    }
}
