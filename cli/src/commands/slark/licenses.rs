//! The commands of `iono slark` about licenses: those that are for sale, and those that accounts have.

use std::collections::BTreeSet;

use iono_client::Result;
use iono_client::licenses::{Bought, License, LicensesChanged, format_ranges, name_licenses};
use iono_client::time::format_span;

use crate::context::Context;
use crate::output::{Report, table};

pub(super) async fn tiers(context: &Context) -> Result<Report> {
    let tiers = context.client().await?.licenses()?.tiers().await?;
    let rows = tiers.iter().map(|tier| {
        vec![
            tier.tier.to_string(),
            tier.price.as_ref().map_or_else(|| "–".to_owned(), ToString::to_string),
            tier.for_sale.to_string(),
            tier.places.to_string(),
            tier.taken.to_string(),
        ]
    });
    Ok(Report::new(&tiers, table(&["TIER", "PRICE", "FOR SALE", "PLACES", "TAKEN"], rows)))
}

pub(super) async fn list(context: &Context, operator: Option<u32>) -> Result<Report> {
    let client = context.client().await?;
    let licenses = client.licenses()?.list(operator).await?;
    if licenses.is_empty() {
        context.output.note("no licenses; `iono slark buy TIER` buys one");
        return Ok(Report::new(&licenses, ""));
    }
    let (_, now) = client.chain().head().await?;
    let rows = licenses.iter().map(|one| {
        let transferable = match one.locked_until.saturating_sub(now) {
            0 => "now".to_owned(),
            left => format!("in {}", format_span(left)),
        };
        vec![one.license.to_string(), one.tier.to_string(), state(one), transferable, one.owner.to_string()]
    });
    let text = table(&["ID", "TIER", "STATE", "TRANSFERABLE", "OWNER"], rows);
    Ok(Report::new(&licenses, text))
}

fn state(license: &License) -> String {
    match license {
        License { banned: true, .. } => "banned".to_owned(),
        License { operator: Some(operator), .. } => format!("used by operator {operator}"),
        License { offered_to: Some(operator), .. } => format!("offered to operator {operator}"),
        _ => "free".to_owned(),
    }
}

pub(super) async fn buy(context: &Context, tier: u8, count: u32, max_price: Option<&str>) -> Result<Report> {
    let bought = context.client().await?.licenses()?.buy(tier, count, max_price).await?;
    let Bought { licenses, paid, .. } = &bought;
    let next = format!("iono slark offer {} --to OPERATOR", format_ranges(licenses));
    Ok(Report::new(&bought, format!("{}: bought for {paid}; next: {next}", name_licenses(licenses))))
}

pub(super) async fn offer(context: &Context, ids: BTreeSet<u32>, operator: u32) -> Result<Report> {
    let offered = context.client().await?.licenses()?.offer(ids, operator).await?;
    let done = if offered.accepted {
        format!("in use by operator {operator} from the next era on")
    } else {
        format!("offered to operator {operator}, whose owner accepts or rejects")
    };
    Ok(Report::new(&offered, format!("{}: {done}", name_licenses(&offered.licenses))))
}

/// Reports changed licenses. `done` completes "license 5: …".
pub(crate) fn report(changed: &LicensesChanged, done: &str) -> Report {
    Report::new(changed, format!("{}: {done}", name_licenses(&changed.licenses)))
}
