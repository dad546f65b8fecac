//! `iono gov committee` and `iono gov motion`.

use iono_client::Result;
use iono_client::spon::Spon;
use iono_client::time::{format_span, format_timestamp};
use iono_economy::committees::{Committee, Committees};
use iono_economy::filing::Request;
use iono_economy::motions::Motion;
use iono_economy::{Economy, Sent};

use crate::args::committees as args;
use crate::context::Context;
use crate::output::{Report, format_pairs, table};

pub(super) async fn committee(context: &Context, args: args::Committee) -> Result<Report> {
    let economy = Economy::of(context.client().await?);
    let changed = match args {
        args::Committee::List => return Ok(list(&economy.committees().await?)),
        args::Committee::Found { name } => economy.found(&name).await?,
        args::Committee::Delegate { committee, amount } => economy.delegate(&committee, &amount).await?,
        args::Committee::Withdraw { committee, amount } => economy.withdraw(&committee, &amount).await?,
    };
    Ok(Report::new(&changed, committees(std::slice::from_ref(&changed.result))))
}

pub(super) async fn motion(context: &Context, args: args::Motion) -> Result<Report> {
    let economy = Economy::of(context.client().await?);
    Ok(changed(&match args {
        args::Motion::List { before } => {
            let motions = economy.motions(before).await?;
            if motions.is_empty() {
                context.output.note("there are no motions");
            }
            return Ok(Report::new(&motions, motions.iter().map(describe).collect::<Vec<_>>().join("\n\n")));
        }
        args::Motion::Vote { motion, choice } => economy.vote(motion, &choice).await?,
        args::Motion::Close { motion, function } => economy.close(motion, function).await?,
        args::Motion::Claim { fund, amount, purpose, to, evidence } => {
            let payee = to.unwrap_or(context.address().await?);
            economy
                .file(Request::Payment { fund, payee, amount: &amount, purpose: &purpose }, &evidence)
                .await?
        }
        args::Motion::Ban { activity, lift, evidence } => {
            economy.file(Request::Ban(&activity, !lift), &evidence).await?
        }
        args::Motion::Mining => economy.open_mining().await?,
    }))
}

pub(super) fn changed(motion: &Sent<Motion>) -> Report {
    Report::new(motion, describe(&motion.result))
}

fn list(all: &Committees) -> Report {
    let spon = |amount: Option<Spon>| amount.map_or("-".to_owned(), |amount| amount.to_string());
    let powers = all.powers.iter().map(|one| {
        let committee = one.committee.map_or("none".to_owned(), |number| number.to_string());
        vec![
            one.power.name().to_owned(),
            committee,
            format_span(one.delay.into()),
            spon(one.deposit),
            spon(one.pool),
            spon(one.available),
        ]
    });
    let powers = table(&["POWER", "COMMITTEE", "DELAY", "DEPOSIT", "POOL", "AVAILABLE"], powers);
    Report::new(
        all,
        format!("{}\n\n{powers}\n\nbanned: {}", committees(&all.committees), all.banned.join(", ")),
    )
}

fn committees(all: &[Committee]) -> String {
    let rows = all.iter().map(|one| {
        vec![
            one.committee.to_string(),
            one.name.clone(),
            one.tokens.to_string(),
            if one.is_active { "active" } else { "inactive" }.to_owned(),
            one.own.to_string(),
            one.locked_until.map_or("-".to_owned(), |time| format_timestamp(time * 1_000)),
        ]
    });
    table(&["COMMITTEE", "NAME", "SPON", "STATE", "YOURS", "LOCKED UNTIL"], rows)
}

fn describe(one: &Motion) -> String {
    let Motion { motion, committee, yes, no, total, .. } = one;
    let mut lines =
        vec![("motion", format!("{motion} of committee {committee}")), ("effect", one.effect.clone())];
    lines.extend(one.filer.map(|filer| ("filed by", filer.to_string())));
    lines.extend(one.evidence.clone().map(|evidence| ("evidence", evidence)));
    lines.extend([
        ("state", one.status.clone()),
        ("votes", format!("{yes} yes and {no} no, of {total} SPON")),
    ]);
    lines.extend(
        one.apps
            .iter()
            .map(|app| ("function", format!("{}: {} votes, {} SPON due", app.function, app.votes, app.due))),
    );
    let amounts = [("slashed or paid", one.result), ("your fee", one.fee)]
        .into_iter()
        .filter(|(_, amount)| amount.0 != 0);
    lines.extend(amounts.map(|(name, amount)| (name, format!("{amount} SPON"))));
    format_pairs(&lines)
}
