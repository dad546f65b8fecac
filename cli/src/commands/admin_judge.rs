//! `iono admin judge`: accounts that may pause and refund leases and punish providers for proven faults.

use alloy::primitives::{Address, U256};
use iono_bindings::{IArbiter, IGuardian};
use iono_client::chain::{CallContext, Chain};
use iono_client::eras::deployed;
use iono_client::time::format_span;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Result, seizures};
use serde::Serialize;

use super::admin_limits;
use super::sent::send_only;
use crate::args::admin::Judge;
use crate::context::Context;
use crate::output::{Report, table};

#[derive(Serialize)]
struct JudgeChanged {
    #[serde(flatten)]
    status: JudgeStatus,
    transactions: Vec<StepReceipt>,
}

pub(crate) async fn run(context: &Context, args: Judge) -> Result<Report> {
    let chain = context.chain().await?;
    let arbiter = chain.arbiter()?;
    let (judge, step) = match args {
        Judge::Show { judge } => return show(&chain, judge).await,
        Judge::Seizures => return list_seizures(context, &chain).await,
        Judge::Limit { bp } => return admin_limits::slash_limit(context, bp).await,
        Judge::GiveBack { first, last } => {
            return give_back(context, &chain, first, last.unwrap_or(first)).await;
        }
        Judge::Freeze { judge } => (judge, set_frozen(&chain, judge, true).await?),
        Judge::Unfreeze { judge } => (judge, set_frozen(&chain, judge, false).await?),
        Judge::Appoint { judge } => {
            let doing = format!("appoint {judge} as a judge");
            (judge, Step::new("appoint", doing, *arbiter.address(), &IArbiter::appointCall { judge }))
        }
        Judge::Dismiss { judge } => {
            let doing = format!("dismiss {judge} as a judge");
            (judge, Step::new("dismiss", doing, *arbiter.address(), &IArbiter::dismissCall { judge }))
        }
    };
    let sender = context.sender().await?;
    let sent = sender.send_last(step).await?;
    let (status, message) = judge_status(&chain, judge).await?;
    Ok(Report::new(&JudgeChanged { status, transactions: vec![sent] }, message))
}

async fn set_frozen(chain: &Chain, judge: Address, frozen: bool) -> Result<Step> {
    chain.arbiter()?.isFrozen(judge).call().await.or_lacking("way to freeze a judge")?;
    let doing = format!("{} the judge {judge}", if frozen { "freeze" } else { "unfreeze" });
    Ok(Step::new(
        "set_frozen",
        doing,
        deployed(chain.book.guardian)?,
        &IGuardian::setFrozenCall { judge, frozen },
    ))
}

#[derive(Serialize)]
struct GivenBack {
    first: u64,
    last: u64,
}

async fn give_back(context: &Context, chain: &Chain, first: u64, last: u64) -> Result<Report> {
    let arbiter = chain.arbiter()?;
    arbiter.seizureCount().call().await.or_lacking("way to give seized stake back")?;
    let call = IArbiter::giveBackCall { first: U256::from(first), last: U256::from(last) };
    let step = Step::new("give_back", "give seized stake back", *arbiter.address(), &call);
    let text = format!("stakers can claim the seizures {first} to {last} with `iono stake refund`");
    send_only(context, step, GivenBack { first, last }, text).await
}

async fn list_seizures(context: &Context, chain: &Chain) -> Result<Report> {
    let (held, (_, now)) = (seizures::held(chain).await?, chain.head().await?);
    if held.is_empty() {
        context.output.note("no seized stake is held");
        return Ok(Report::new(&held, ""));
    }
    let rows = held.iter().map(|one| {
        let state = match one.release_at.saturating_sub(now) {
            _ if one.given_back => "given back".to_owned(),
            0 => "its delay is over".to_owned(),
            left => format!("held for {}", format_span(left)),
        };
        vec![
            one.seizure.to_string(),
            one.provider.to_string(),
            one.tokens.to_string(),
            one.judge.to_string(),
            state,
        ]
    });
    Ok(Report::new(&held, table(&["SEIZURE", "PROVIDER", "SPON", "JUDGE", "STATE"], rows)))
}

#[derive(Serialize)]
struct JudgeStatus {
    judge: Address,
    /// Unix seconds from which it may act.
    from: Option<u64>,
    frozen: bool,
}

async fn show(chain: &Chain, judge: Address) -> Result<Report> {
    let (status, message) = judge_status(chain, judge).await?;
    Ok(Report::new(&status, message))
}

/// Also a sentence about it.
async fn judge_status(chain: &Chain, judge: Address) -> Result<(JudgeStatus, String)> {
    let from = chain.arbiter()?.judgeFrom(judge).call().await.or_call("cannot read who judges")?;
    let frozen = from == U256::MAX;
    let from = (!from.is_zero() && !frozen).then(|| from.saturating_to::<u64>());
    let (_, now) = chain.head().await?;
    let message = match from {
        None if frozen => format!("{judge} is a judge, and frozen"),
        None => format!("{judge} is no judge"),
        Some(from) if from <= now => format!("{judge} may judge providers"),
        Some(from) => format!("{judge} may judge providers from {from} (unix seconds) on"),
    };
    Ok((JudgeStatus { judge, from, frozen }, message))
}
