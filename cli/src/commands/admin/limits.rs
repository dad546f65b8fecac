//! `iono admin judge limit`, `mint-limit` and `min-version`: limits whose change can have a delay. Also `mint`.
//!
//! A raise of the judges' limit or of the mint limit counts only after a delay, and a reduction counts at once. A new
//! minimum version always waits. In each function, `next` is the value to set; without it the limit is shown.

use alloy::primitives::Address;
use iono_admin::{Limit, judges, minting, reward_rules};
use iono_client::Result;
use iono_client::chain::Chain;
use iono_client::eras::hundredths;
use iono_client::spon::Spon;
use iono_client::time::format_span;
use serde_json::json;

use crate::commands::sent;
use crate::context::Context;
use crate::output::Report;

pub(super) async fn slash_limit(context: &Context, next: Option<u16>) -> Result<Report> {
    let client = context.client().await?;
    let limit = judges::slash_limit(client.chain()).await?;
    let window_seconds = judges::slash_window_seconds(client.chain()).await?;
    let window = format_span(window_seconds);
    let show = |bp: u16| format!("judges take at most {}% of a stake in {window}", hundredths(bp));
    let Some(next) = next else {
        let mut document = json!(limit);
        document["window_seconds"] = json!(window_seconds);
        return Ok(Report::new(&document, describe(client.chain(), limit, show).await?));
    };
    let receipt = judges::set_slash_limit(client, next).await?;
    let when = if next > limit.present { format!("after {window}") } else { "from now on".to_owned() };
    Ok(sent::report(receipt, json!({"next": next}), format!("{when}, {}", show(next))))
}

pub(super) async fn mint_limit(context: &Context, next: Option<&str>) -> Result<Report> {
    let client = context.client().await?;
    let show = |spon: Spon| format!("at most {spon} SPON are minted in 30 days");
    let Some(next) = next else {
        let limit = minting::limit(client.chain()).await?;
        return Ok(Report::new(&limit, describe(client.chain(), limit, show).await?));
    };
    let set = minting::set_limit(client, next).await?;
    let when = if set.is_raise { "after 30 days" } else { "from now on" };
    Ok(sent::report(set.receipt, json!({"next": set.next}), format!("{when}, {}", show(set.next))))
}

pub(super) async fn mint(context: &Context, amount: &str, to: Address) -> Result<Report> {
    let minted = minting::mint(context.client().await?, amount, to).await?;
    Ok(Report::new(&minted, format!("{to} got {} new SPON", minted.amount)))
}

pub(super) async fn min_version(context: &Context, next: Option<u32>) -> Result<Report> {
    let client = context.client().await?;
    if let Some(version) = next {
        let receipt = reward_rules::set_min_version(client, version).await?;
        let text = format!("after 14 eras, providers need version {version}");
        return Ok(sent::report(receipt, json!({"next": version}), text));
    }
    let minimum = reward_rules::min_version(client.chain()).await?;
    let mut text = format!("providers need version {}", minimum.present);
    if minimum.next != minimum.present {
        text += &format!("; from era {} on {}", minimum.from, minimum.next);
    }
    Ok(Report::new(&minimum, text))
}

/// The present limit in words and, if another is coming, that one with the time until it counts.
async fn describe<T: PartialEq>(
    chain: &Chain,
    limit: Limit<T>,
    show: impl Fn(T) -> String,
) -> Result<String> {
    if limit.present == limit.next {
        return Ok(show(limit.present));
    }
    let (_, now) = chain.head().await?;
    let left = format_span(limit.from.saturating_sub(now));
    Ok(format!("{}; in {left}: {}", show(limit.present), show(limit.next)))
}
