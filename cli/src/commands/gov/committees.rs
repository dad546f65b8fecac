//! `iono gov committee`.

use iono_client::Result;
use iono_client::time::format_span;
use iono_economy::Economy;
use iono_economy::committees::{Committee, Committees};

use crate::args::committees::Committee as Args;
use crate::commands::text::{date, or_dash};
use crate::context::Context;
use crate::output::{Report, table};

pub(super) async fn run(context: &Context, args: Args) -> Result<Report> {
    let economy = Economy::of(context.client().await?);
    let changed = match args {
        Args::List => return Ok(list(&economy.committees().await?)),
        Args::Found { name } => economy.found(&name).await?,
        Args::Delegate { committee, amount } => economy.delegate(&committee, &amount).await?,
        Args::Withdraw { committee, amount } => economy.withdraw(&committee, &amount).await?,
    };
    Ok(Report::new(&changed, committee_table(std::slice::from_ref(&changed.result))))
}

fn list(all: &Committees) -> Report {
    let rows = all.powers.iter().map(|held| {
        vec![
            held.power.name().to_owned(),
            held.committee.map_or("none".to_owned(), |number| number.to_string()),
            format_span(held.delay.into()),
            or_dash(held.deposit),
            or_dash(held.pool),
            or_dash(held.available),
        ]
    });
    let powers = table(&["POWER", "COMMITTEE", "DELAY", "DEPOSIT", "POOL", "AVAILABLE"], rows);
    let committees = committee_table(&all.committees);
    Report::new(all, format!("{committees}\n\n{powers}\n\nbanned: {}", all.banned.join(", ")))
}

fn committee_table(committees: &[Committee]) -> String {
    let rows = committees.iter().map(|committee| {
        vec![
            committee.committee.to_string(),
            committee.name.clone(),
            committee.tokens.to_string(),
            if committee.is_active { "active" } else { "inactive" }.to_owned(),
            committee.own.to_string(),
            or_dash(committee.locked_until.map(date)),
        ]
    });
    table(&["COMMITTEE", "NAME", "SPON", "STATE", "YOURS", "LOCKED UNTIL"], rows)
}
