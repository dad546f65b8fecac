//! `iono admin role`, `guardian` and `hand-over`: who governs (SP-52).

use alloy::primitives::Address;
use iono_admin::guardian;
use iono_admin::roles::{self, HandOver, Role};
use iono_client::Result;
use serde_json::json;

use super::changes_report;
use crate::args::gov::Guardian;
use crate::commands::sent;
use crate::context::Context;
use crate::output::Report;

const PAUSED: &str = "entry is paused: no deposits, no orders, no new providers";
const OPEN: &str = "entry is open";

pub(super) async fn role(context: &Context, name: &str, account: Address, revoke: bool) -> Result<Report> {
    let client = context.client().await?;
    let role = Role::named(name).expect("the parser accepts only the names of roles");
    let changes = if revoke {
        roles::revoke(client, role, account).await?
    } else {
        roles::grant(client, role, account).await?
    };
    Ok(changes_report(&changes))
}

pub(super) async fn guardian(context: &Context, args: Guardian) -> Result<Report> {
    let client = context.client().await?;
    match args {
        Guardian::Show => {
            let state = guardian::state(client.chain()).await?;
            let entry = if state.paused { PAUSED } else { OPEN };
            let note = if state.paused_by_governance { "; only governance can resume" } else { "" };
            Ok(Report::new(&state, format!("the guardian is {}; {entry}{note}", state.guardian)))
        }
        Guardian::Set { account } => {
            let receipt = guardian::name(client, account).await?;
            Ok(sent::report(receipt, json!({"guardian": account}), format!("the guardian is {account}")))
        }
        Guardian::Pause => Ok(sent::report(guardian::pause(client).await?, json!({"paused": true}), PAUSED)),
        Guardian::Resume => Ok(sent::report(guardian::resume(client).await?, json!({"paused": false}), OPEN)),
    }
}

pub(super) async fn hand_over(context: &Context, options: HandOver) -> Result<Report> {
    let done = roles::hand_over(context.client().await?, options).await?;
    let own =
        if done.renounced { "you have given up your roles" } else { "your own rights stay until --renounce" };
    Ok(Report::new(&done, format!("votes govern the network; {own}; the guardian stays")))
}
