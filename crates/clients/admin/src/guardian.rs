//! The guardian, who can pause deposits, orders and new providers in an emergency (SP-52).

use alloy::primitives::Address;
use iono_bindings::IGuardian;
use iono_client::chain::{CallContext as _, Chain};
use iono_client::eras::deployed;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Client, ErrorKind, Result};
use serde::Serialize;

/// Who the guardian is, and what it has done.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct GuardianState {
    /// The guardian's account; the zero address if there is none.
    pub guardian: Address,
    /// Whether entry to the market is paused.
    pub paused: bool,
    /// Whether governance has set a pause, which the guardian cannot lift.
    pub paused_by_governance: bool,
}

/// Reads who the guardian is, and whether entry is paused.
pub async fn state(chain: &Chain) -> Result<GuardianState> {
    let contract = IGuardian::new(contract(chain)?, &chain.rpc);
    let guardian = contract.guardian().call().await.or_call("cannot read the guardian")?;
    let paused = contract.paused().call().await.or_call("cannot read the guardian")?;
    let answer = contract.isPausedByGovernance().call().await.or_call("cannot read who has paused entry");
    let paused_by_governance = false_if_lacking(answer)?;
    Ok(GuardianState { guardian, paused: paused || paused_by_governance, paused_by_governance })
}

/// Whether governance has frozen a judge, so that the guardian cannot unfreeze it.
pub(crate) async fn is_frozen_by_governance(chain: &Chain, judge: Address) -> Result<bool> {
    let contract = IGuardian::new(contract(chain)?, &chain.rpc);
    let answer = contract.isFrozenByGovernance(judge).call().await;
    false_if_lacking(answer.or_call("cannot read who has frozen the judge"))
}

/// A contract of an earlier release refuses these questions. Its guardian can lift everything.
fn false_if_lacking(answer: Result<bool>) -> Result<bool> {
    match answer {
        Err(error) if error.kind == ErrorKind::Refused => Ok(false),
        other => other,
    }
}

/// Names the guardian.
pub async fn name(client: &Client, account: Address) -> Result<StepReceipt> {
    let call = IGuardian::setGuardianCall { account };
    client.send(Step::new("set_guardian", "name the guardian", contract(client.chain())?, &call)).await
}

/// Disables all payment tokens and auto-approval.
pub async fn pause(client: &Client) -> Result<StepReceipt> {
    client.send(Step::new("pause", "pause entry", contract(client.chain())?, &IGuardian::pauseCall {})).await
}

/// Enables what the pause has disabled.
pub async fn resume(client: &Client) -> Result<StepReceipt> {
    client
        .send(Step::new("resume", "resume entry", contract(client.chain())?, &IGuardian::resumeCall {}))
        .await
}

fn contract(chain: &Chain) -> Result<Address> {
    deployed(chain.book.guardian)
}
