//! `iono admin split`, `reserve`, `supply`, `committee` and `council`: governance of the optional economy. The split
//! divides the fees of function calls, and the swap reserve buys SPON with its part of them.

use iono_admin::committees::Committees;
use iono_admin::council::Council;
use iono_admin::fees::{self, SplitParts};
use iono_client::Result;
use iono_economy::{Economy, Sent};
use serde_json::json;

use super::changes_report;
use crate::args::committees::{AdminCommittee, AdminCouncil};
use crate::args::swap::AdminReserve;
use crate::commands::text::date;
use crate::context::Context;
use crate::output::{Report, table};

/// Sets the split of call fees to seven parts in basis points, or shows the split if `parts` is empty.
pub(super) async fn split(context: &Context, parts: &[u16]) -> Result<Report> {
    let client = context.client().await?;
    if let Ok(parts) = SplitParts::try_from(parts) {
        return Ok(changes_report(&fees::set_split(client, parts).await?));
    }
    let split = Economy::of(client).split().await?;
    let text = split.as_deref().unwrap_or("call fees are not split");
    Ok(Report::new(&json!({"split": split}), text))
}

pub(super) async fn reserve(context: &Context, args: AdminReserve) -> Result<Report> {
    let client = context.client().await?;
    let changes = match args {
        AdminReserve::Reset => fees::reset_reserve_price(client).await?,
        AdminReserve::Sweep { token, to } => fees::sweep_reserve(client, &token, to).await?,
    };
    Ok(changes_report(&changes))
}

pub(super) async fn supply(context: &Context, release: bool) -> Result<Report> {
    let economy = Economy::of(context.client().await?);
    let shown = if release {
        economy.release().await?
    } else {
        Sent { result: economy.supply().await?, transactions: Vec::new() }
    };
    let supply = &shown.result;
    let mut text = format!("there are {} SPON", supply.total);
    if !supply.locks.is_empty() {
        let rows = supply.locks.iter().map(|lock| {
            vec![
                lock.name.to_owned(),
                lock.held.to_string(),
                lock.releasable.to_string(),
                date(lock.start),
                date(lock.end),
                lock.owner.to_string(),
            ]
        });
        text += "\n\n";
        text += &table(&["LOCK", "HOLDS", "RELEASABLE", "FROM", "UNTIL", "OWNER"], rows);
    }
    Ok(Report::new(&shown, text))
}

pub(super) async fn committee(context: &Context, args: AdminCommittee) -> Result<Report> {
    let committees = Committees::of(context.client().await?)?;
    let changes = match args {
        AdminCommittee::Power { power, committee, delay } => {
            committees.give_power(power, committee, delay).await?
        }
        AdminCommittee::Limit { power, amount } => committees.set_limit(power, &amount).await?,
        AdminCommittee::Pay { power, amount, to } => committees.pay(power, &amount, to).await?,
        AdminCommittee::Deposit { power, amount } => committees.set_deposit(power, &amount).await?,
        AdminCommittee::Cancel { motion } => committees.cancel(motion).await?,
        AdminCommittee::Unflag { function } => committees.unflag(function).await?,
        AdminCommittee::Unmark { provider } => committees.unmark(provider).await?,
        AdminCommittee::Connect => committees.connect_funds().await?,
    };
    Ok(changes_report(&changes))
}

pub(super) async fn council(context: &Context, args: AdminCouncil) -> Result<Report> {
    let council = Council::of(context.client().await?)?;
    let changes = match args {
        AdminCouncil::Nominator { account, names } => council.set_nominator(account, names).await?,
        AdminCouncil::Dissolve => council.dissolve().await?,
        AdminCouncil::Cancel { motion } => council.cancel(motion).await?,
        AdminCouncil::Empower { revoke: false } => council.empower().await?,
        AdminCouncil::Empower { revoke: true } => council.disempower().await?,
    };
    Ok(changes_report(&changes))
}
