//! Judges: accounts that may record downtime, and punish providers for proven faults.

#[cfg(test)]
mod tests;

use alloy::primitives::{Address, U256};
use iono_bindings::{IArbiter, IGuardian};
use iono_client::chain::{CallContext as _, Chain};
use iono_client::eras::deployed;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Client, Result};
use serde::Serialize;

use crate::{Limit, guardian};

/// The value that `Arbiter` returns for a frozen judge in place of the time from which it may act.
const FROZEN: U256 = U256::MAX;

/// Whether an account may judge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct JudgeStatus {
    /// The account.
    pub judge: Address,
    /// Unix seconds from which the judge may act; `None` if it is no judge, or frozen.
    pub from: Option<u64>,
    /// Whether the guardian or governance has stopped the judge.
    pub frozen: bool,
    /// Whether only governance can unfreeze the judge.
    pub frozen_by_governance: bool,
}

impl JudgeStatus {
    fn new(judge: Address, start: U256) -> Self {
        let frozen = start == FROZEN;
        let has_start = !start.is_zero() && !frozen;
        Self { judge, from: has_start.then(|| start.saturating_to()), frozen, frozen_by_governance: false }
    }
}

/// Reads whether an account may judge.
pub async fn status(chain: &Chain, judge: Address) -> Result<JudgeStatus> {
    let start = chain.arbiter()?.judgeFrom(judge).call().await.or_call("cannot read who judges")?;
    let mut status = JudgeStatus::new(judge, start);
    if status.frozen {
        status.frozen_by_governance = guardian::is_frozen_by_governance(chain, judge).await?;
    }
    Ok(status)
}

/// Appoints a judge, who may act after the deployment's delay.
pub async fn appoint(client: &Client, judge: Address) -> Result<StepReceipt> {
    let arbiter = *client.chain().arbiter()?.address();
    let doing = format!("appoint {judge} as a judge");
    client.send(Step::new("appoint", doing, arbiter, &IArbiter::appointCall { judge })).await
}

/// Takes a judge's power away at once.
pub async fn dismiss(client: &Client, judge: Address) -> Result<StepReceipt> {
    let arbiter = *client.chain().arbiter()?.address();
    let doing = format!("dismiss {judge} as a judge");
    client.send(Step::new("dismiss", doing, arbiter, &IArbiter::dismissCall { judge })).await
}

/// Stops a judge and the release of what it has seized, or lets it act again.
pub async fn set_frozen(client: &Client, judge: Address, frozen: bool) -> Result<StepReceipt> {
    let chain = client.chain();
    // This read only finds out whether the arbiter is new enough.
    chain.arbiter()?.isFrozen(judge).call().await.or_lacking("way to freeze a judge")?;
    let verb = if frozen { "freeze" } else { "unfreeze" };
    let doing = format!("{verb} the judge {judge}");
    let call = IGuardian::setFrozenCall { judge, frozen };
    client.send(Step::new("set_frozen", doing, deployed(chain.book.guardian)?, &call)).await
}

/// Lets stakers claim the seizures from `first` to `last` back.
pub async fn give_back(client: &Client, first: u64, last: u64) -> Result<StepReceipt> {
    let arbiter = client.chain().arbiter()?;
    // This read only finds out whether the arbiter is new enough.
    arbiter.seizureCount().call().await.or_lacking("way to give seized stake back")?;
    let call = IArbiter::giveBackCall { first: U256::from(first), last: U256::from(last) };
    client.send(Step::new("give_back", "give seized stake back", *arbiter.address(), &call)).await
}

/// The basis points of a stake that all judges together can take in [`slash_window_seconds`].
pub async fn slash_limit(chain: &Chain) -> Result<Limit<u16>> {
    let limit = chain.arbiter()?.slashLimit().call().await.or_lacking("limit on slashes")?;
    Ok(Limit {
        present: limit.bp.saturating_to(),
        next: limit.nextBp.saturating_to(),
        from: limit.from.saturating_to(),
    })
}

/// The time in which slashes count against the limit.
pub async fn slash_window_seconds(chain: &Chain) -> Result<u64> {
    let window = chain.arbiter()?.window().call().await.or_lacking("limit on slashes")?;
    Ok(window.saturating_to())
}

/// Sets the limit on slashes. A raise counts after [`slash_window_seconds`].
pub async fn set_slash_limit(client: &Client, bp: u16) -> Result<StepReceipt> {
    let arbiter = *client.chain().arbiter()?.address();
    let call = IArbiter::setSlashLimitCall { bp: U256::from(bp) };
    client.send(Step::new("set_slash_limit", "set the slash limit", arbiter, &call)).await
}
