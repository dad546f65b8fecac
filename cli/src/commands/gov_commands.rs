//! Turns the commands of a proposal into calls: each runs as the timelock would run it with `--dry-run`.

use std::sync::Arc;

use alloy::primitives::{Address, Bytes, U256};
use alloy::rpc::types::TransactionRequest;
use alloy_dyn_abi::TypedData;
use async_trait::async_trait;
use clap::Parser as _;
use iono_bindings::IAccessManager;
use serde::Deserialize;

use super::{admin, provider};
use crate::account::{Account, SentTransaction};
use crate::args::admin::Admin;
use crate::args::provider::Provider;
use crate::args::{Cli, Command, Global, Program};
use crate::chain::{CallContext, Chain};
use crate::context::Context;
use crate::eras::deployed;
use crate::error::{Failure, Kind, Result};
use crate::output::Output;
use crate::proposals::Call;
use crate::step::Step;

/// Steps that replace a whole set of values, so that a second one would undo the first.
const REPLACING_STEPS: [&str; 3] = ["set_terms", "set_rules", "set_emission"];

#[derive(Deserialize)]
struct Planned {
    step: String,
    to: Address,
    data: Bytes,
}

pub(super) async fn calls(context: &Context, chain: &Chain, commands: &[String]) -> Result<Vec<Call>> {
    let timelock = deployed(chain.book.timelock)?;
    let role = IAccessManager::new(chain.book.access_manager, &chain.rpc).hasRole(0, timelock).call().await;
    if !role.or_call("cannot read the roles")?.isMember {
        return Err(Failure::new(Kind::Refused, "votes do not govern this market yet")
            .hint("its administrator allows them with `iono admin hand-over`"));
    }
    let global = Global { dry_run: true, ..context.global.clone() };
    let context = Context::for_account(
        global,
        Arc::new(Timelock(timelock)),
        Output { quiet: true, ..context.output.clone() },
    )?;
    let mut planned = Vec::new();
    for command in commands {
        let steps = plan(&context, command).await;
        planned.extend(steps.map_err(|failure| Failure {
            message: format!("`{command}`: {}", failure.message),
            ..failure
        })?);
    }
    if REPLACING_STEPS.iter().any(|name| planned.iter().filter(|one| one.step == *name).count() > 1) {
        return Err(Failure::new(Kind::Usage, "one of these commands would undo another")
            .hint("change the terms, the rules or the emission in one command each"));
    }
    Ok(planned.into_iter().map(|Planned { to, data, .. }| Call { to, ether: U256::ZERO, data }).collect())
}

async fn plan(context: &Context, command: &str) -> Result<Vec<Planned>> {
    let words = shlex::split(command).ok_or_else(|| Failure::new(Kind::Usage, "a quote is not closed"))?;
    let words = words.iter().map(String::as_str).skip_while(|word| *word == "iono");
    let parsed = Cli::try_parse_from(std::iter::once("iono").chain(words)).map_err(|error| {
        let text = error.to_string();
        Failure::new(Kind::Usage, text.split("\n\n").next().unwrap_or_default().trim_start_matches("error: "))
    })?;
    let mut report = match parsed.program {
        Program::Command(Command::Admin(Admin::Deploy(_) | Admin::HandOver { .. })) => {
            return Err(not_by_vote());
        }
        Program::Command(Command::Admin(args)) => admin::run(context, args).await?,
        Program::Command(Command::Provider(args @ (Provider::Approve { .. } | Provider::Reject { .. }))) => {
            provider::run(context, args).await?
        }
        _ => return Err(not_by_vote()),
    };
    let steps = report.json.get_mut("transactions").and_then(|steps| Vec::deserialize(steps.take()).ok());
    steps.filter(|steps| !steps.is_empty()).ok_or_else(|| Failure::new(Kind::Usage, "it changes nothing"))
}

fn not_by_vote() -> Failure {
    Failure::new(Kind::Usage, "a vote cannot do this").hint("docs/governance.md lists what it can")
}

/// The timelock has no key, so it can only be simulated.
struct Timelock(Address);

#[async_trait]
impl Account for Timelock {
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
