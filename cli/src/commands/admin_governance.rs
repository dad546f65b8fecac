//! `iono admin guardian` and `hand-over`: who governs (SP-52).

use iono_bindings::{IAccessManager, IGuardian};
use serde_json::json;

use crate::args::gov::Guardian;
use crate::chain::CallContext;
use crate::context::Context;
use crate::eras::deployed;
use crate::error::Result;
use crate::output::Report;
use crate::tx::Step;

/// Roles of the AccessManager by number, as `contracts/script` creates them.
pub(super) const ROLES: [&str; 5] = ["administrator", "verifier", "minter", "tier setter", "pauser"];
const PAUSED: &str = "entry is paused: no deposits, no orders, no new providers";
const OPEN: &str = "entry is open";

pub(super) async fn guardian(context: &Context, args: Guardian) -> Result<Report> {
    let chain = context.chain().await?;
    let at = deployed(chain.book.guardian)?;
    let (step, json, text) = match args {
        Guardian::Show => {
            let contract = IGuardian::new(at, &chain.rpc);
            let guardian = contract.guardian().call().await.or_call("cannot read the guardian")?;
            let paused = contract.paused().call().await.or_call("cannot read the guardian")?;
            let text = format!("the guardian is {guardian}; {}", if paused { PAUSED } else { OPEN });
            return Ok(Report::new(&json!({ "guardian": guardian, "paused": paused }), text));
        }
        Guardian::Set { account } => {
            let step =
                Step::new("set_guardian", "name the guardian", at, &IGuardian::setGuardianCall { account });
            (step, json!({ "guardian": account }), format!("the guardian is {account}"))
        }
        Guardian::Pause => (
            Step::new("pause", "pause entry", at, &IGuardian::pauseCall {}),
            json!({ "paused": true }),
            PAUSED.to_owned(),
        ),
        Guardian::Resume => (
            Step::new("resume", "resume entry", at, &IGuardian::resumeCall {}),
            json!({ "paused": false }),
            OPEN.to_owned(),
        ),
    };
    context.sender(&chain).await?.send_only(step, json, text).await
}

/// Can be repeated after an interruption: the administrator's role is the last that the account gives up.
pub(super) async fn hand_over(context: &Context, renounce: bool) -> Result<Report> {
    let chain = context.chain().await?;
    let (timelock, at) = (deployed(chain.book.timelock)?, chain.book.access_manager);
    let (manager, sender) = (IAccessManager::new(at, &chain.rpc), context.sender(&chain).await?);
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
    steps.extend(renounced.into_iter().rev());
    let sent = sender.send_each(steps).await?;
    if context.global.dry_run {
        return Ok(sender.dry_run_report());
    }
    let own = if renounce { "you have given up your roles" } else { "your own rights stay until --renounce" };
    let json = json!({ "timelock": timelock, "renounced": renounce, "transactions": sent });
    Ok(Report::new(&json, format!("votes govern the network; {own}; the guardian stays")))
}
