//! `iono admin judge`: accounts that may record downtime and punish providers for proven faults.

use alloy::primitives::Address;
use iono_admin::judges::{self, JudgeStatus};
use iono_client::chain::Chain;
use iono_client::time::format_span;
use iono_client::tx::StepReceipt;
use iono_client::{Result, seizures};
use serde_json::json;

use super::limits;
use crate::args::admin::Judge;
use crate::commands::sent;
use crate::context::Context;
use crate::output::{Report, table};

pub(super) async fn run(context: &Context, args: Judge) -> Result<Report> {
    let client = context.client().await?;
    let chain = client.chain();
    // In a market without an arbiter, all these commands fail with the same message.
    chain.arbiter()?;
    match args {
        Judge::Show { judge } => {
            let status = judges::status(chain, judge).await?;
            Ok(Report::new(&status, describe(chain, status).await?))
        }
        Judge::Seizures => list_seizures(context, chain).await,
        Judge::Limit { bp } => limits::slash_limit(context, bp).await,
        Judge::GiveBack { first, last } => {
            let last = last.unwrap_or(first);
            let receipt = judges::give_back(client, first, last).await?;
            let text = format!("stakers can claim the seizures {first} to {last} with `iono stake refund`");
            Ok(sent::report(receipt, json!({"first": first, "last": last}), text))
        }
        Judge::Freeze { judge } => {
            changed(chain, judge, judges::set_frozen(client, judge, true).await?).await
        }
        Judge::Unfreeze { judge } => {
            changed(chain, judge, judges::set_frozen(client, judge, false).await?).await
        }
        Judge::Appoint { judge } => changed(chain, judge, judges::appoint(client, judge).await?).await,
        Judge::Dismiss { judge } => changed(chain, judge, judges::dismiss(client, judge).await?).await,
    }
}

/// Reports a judge's status after a transaction.
async fn changed(chain: &Chain, judge: Address, receipt: StepReceipt) -> Result<Report> {
    let status = judges::status(chain, judge).await?;
    Ok(sent::report(receipt, status, describe(chain, status).await?))
}

async fn describe(chain: &Chain, status: JudgeStatus) -> Result<String> {
    let JudgeStatus { judge, from, frozen, frozen_by_governance } = status;
    let (_, now) = chain.head().await?;
    Ok(match from {
        // `from` is the time from which the judge may act. A frozen judge has none, like an account that is no judge.
        None if frozen_by_governance => format!("{judge} is a judge, and frozen by governance"),
        None if frozen => format!("{judge} is a judge, and frozen"),
        None => format!("{judge} is no judge"),
        Some(from) if from <= now => format!("{judge} may judge providers"),
        Some(from) => format!("{judge} may judge providers from {from} (unix seconds) on"),
    })
}

async fn list_seizures(context: &Context, chain: &Chain) -> Result<Report> {
    let held = seizures::held(chain).await?;
    let (_, now) = chain.head().await?;
    if held.is_empty() {
        context.output.note("no seized stake is held");
        return Ok(Report::new(&held, ""));
    }
    let rows = held.iter().map(|seizure| {
        let state = if seizure.given_back {
            "given back".to_owned()
        } else if seizure.release_at <= now {
            "its delay is over".to_owned()
        } else {
            format!("held for {}", format_span(seizure.release_at - now))
        };
        vec![
            seizure.seizure.to_string(),
            seizure.provider.to_string(),
            seizure.tokens.to_string(),
            seizure.judge.to_string(),
            state,
        ]
    });
    Ok(Report::new(&held, table(&["SEIZURE", "PROVIDER", "SPON", "JUDGE", "STATE"], rows)))
}
