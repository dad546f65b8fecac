//! `iono admin guardian` and `hand-over`: who governs (SP-52).

use alloy::primitives::Address;
use iono_bindings::{IAccessManager, IGuardian};
use iono_client::chain::CallContext;
use iono_client::eras::deployed;
use iono_client::governance::ROLES;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Error, ErrorKind, Result};
use serde::Serialize;

use super::sent::send_only;
use crate::args::gov::Guardian;
use crate::context::Context;
use crate::output::Report;

const PAUSED: &str = "entry is paused: no deposits, no orders, no new providers";
const OPEN: &str = "entry is open";

/// A change has only the field that it set.
#[derive(Serialize)]
struct GuardianState {
    #[serde(skip_serializing_if = "Option::is_none")]
    guardian: Option<Address>,
    #[serde(skip_serializing_if = "Option::is_none")]
    paused: Option<bool>,
}

pub(super) async fn guardian(context: &Context, args: Guardian) -> Result<Report> {
    let chain = context.chain().await?;
    let at = deployed(chain.book.guardian)?;
    let (step, result, text) = match args {
        Guardian::Show => {
            let contract = IGuardian::new(at, &chain.rpc);
            let guardian = contract.guardian().call().await.or_call("cannot read the guardian")?;
            let paused = contract.paused().call().await.or_call("cannot read the guardian")?;
            let text = format!("the guardian is {guardian}; {}", if paused { PAUSED } else { OPEN });
            return Ok(Report::new(&GuardianState { guardian: Some(guardian), paused: Some(paused) }, text));
        }
        Guardian::Set { account } => {
            let step =
                Step::new("set_guardian", "name the guardian", at, &IGuardian::setGuardianCall { account });
            (
                step,
                GuardianState { guardian: Some(account), paused: None },
                format!("the guardian is {account}"),
            )
        }
        Guardian::Pause => (
            Step::new("pause", "pause entry", at, &IGuardian::pauseCall {}),
            GuardianState { guardian: None, paused: Some(true) },
            PAUSED.to_owned(),
        ),
        Guardian::Resume => (
            Step::new("resume", "resume entry", at, &IGuardian::resumeCall {}),
            GuardianState { guardian: None, paused: Some(false) },
            OPEN.to_owned(),
        ),
    };
    send_only(context, step, result, text).await
}

#[derive(Serialize)]
struct HandedOver {
    timelock: Address,
    renounced: bool,
    transactions: Vec<StepReceipt>,
}

/// Can be repeated after an interruption: the administrator's role is the last that the account gives up.
pub(super) async fn hand_over(context: &Context, renounce: bool, keep_proposals: bool) -> Result<Report> {
    let chain = context.chain().await?;
    let (timelock, at) = (deployed(chain.book.timelock)?, chain.book.access_manager);
    let (manager, sender) = (IAccessManager::new(at, &chain.rpc), context.sender().await?);
    let has =
        async |role, account| manager.hasRole(role, account).call().await.or_call("cannot read the roles");
    let (mut steps, mut renounced) = (Vec::new(), Vec::new());
    for (role, name) in (0..).zip(ROLES) {
        if !has(role, timelock).await?.isMember {
            let call = IAccessManager::grantRoleCall { role, account: timelock, delay: 0 };
            steps.push(Step::new("grant_role", format!("hand over the role of the {name}"), at, &call));
        }
        if renounce && has(role, sender.address()).await?.isMember {
            let call = IAccessManager::revokeRoleCall { role, account: sender.address() };
            renounced.push(Step::new("revoke_role", format!("give up the role of the {name}"), at, &call));
        }
    }
    if !steps.is_empty() && !keep_proposals {
        refuse_open_proposals(context).await?;
    }
    steps.splice(..0, super::admin_limits::first_mint_limit(&chain).await?);
    steps.extend(renounced.into_iter().rev());
    let sent = sender.send_each(steps).await?;
    sender.finish()?;
    let own = if renounce { "you have given up your roles" } else { "your own rights stay until --renounce" };
    let result = HandedOver { timelock, renounced: renounce, transactions: sent };
    Ok(Report::new(&result, format!("votes govern the network; {own}; the guardian stays")))
}

/// A proposal may have passed without notice while votes decided nothing.
async fn refuse_open_proposals(context: &Context) -> Result<()> {
    let proposals = context.client().await?.governance().await?.proposals().await?;
    let Some(open) = proposals.iter().find(|proposal| !proposal.state.has_ended()) else { return Ok(()) };
    let number = open.proposal;
    let what = format!("proposal {number} has not ended, and could be executed after the hand-over");
    Err(Error::new(ErrorKind::Refused, what).hint(format!(
        "read it with `iono gov list`; then run `iono gov cancel {number}`, or add --keep-proposals"
    )))
}
