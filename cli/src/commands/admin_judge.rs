//! `iono admin judge`: accounts that may pause and refund leases and punish providers for proven faults.

use alloy::primitives::Address;
use iono_bindings::IArbiter;
use iono_client::Result;
use iono_client::chain::{CallContext, Chain};
use iono_client::tx::{Step, StepReceipt};
use serde::Serialize;

use crate::args::admin::Judge;
use crate::context::Context;
use crate::output::Report;

#[derive(Serialize)]
struct JudgeChanged {
    judge: Address,
    from: Option<u64>,
    transactions: Vec<StepReceipt>,
}

pub(crate) async fn run(context: &Context, args: Judge) -> Result<Report> {
    let chain = context.chain().await?;
    let arbiter = chain.arbiter()?;
    let (judge, step) = match args {
        Judge::Show { judge } => return show(&chain, judge).await,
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
    let (from, message) = judge_status(&chain, judge).await?;
    Ok(Report::new(&JudgeChanged { judge, from, transactions: vec![sent] }, message))
}

#[derive(Serialize)]
struct JudgeStatus {
    judge: Address,
    from: Option<u64>,
}

async fn show(chain: &Chain, judge: Address) -> Result<Report> {
    let (from, message) = judge_status(chain, judge).await?;
    Ok(Report::new(&JudgeStatus { judge, from }, message))
}

/// The time from which a judge may act, in unix seconds, and a sentence about it.
async fn judge_status(chain: &Chain, judge: Address) -> Result<(Option<u64>, String)> {
    let from = chain.arbiter()?.judgeFrom(judge).call().await.or_call("cannot read who judges")?;
    let from = (!from.is_zero()).then(|| from.saturating_to::<u64>());
    let (_, now) = chain.head().await?;
    let message = match from {
        None => format!("{judge} is no judge"),
        Some(from) if from <= now => format!("{judge} may judge providers"),
        Some(from) => format!("{judge} may judge providers from {from} (unix seconds) on"),
    };
    Ok((from, message))
}
