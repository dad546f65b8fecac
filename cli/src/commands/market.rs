//! `iono market`: tables of providers, free GPUs and recent prices.
//!
//! Two tables tell of a provider's conduct. A "false end" is a tenant's mark that the provider lied about why it closed
//! a lease. An "abuse end" is a lease that the provider has ended as a violation of its rules.

use std::collections::BTreeMap;

use iono_client::Result;
use iono_client::abuse_ends::AbuseEnds;
use iono_client::false_ends::FalseEnds;
use iono_client::market::{Listing, MarketQuery, PriceRange, format_dollars};
use iono_client::measurements::GpuCheck;
use iono_client::offers::ListPrices;
use iono_client::providers::format_rating;
use serde::Serialize;

use crate::args::market::Market;
use crate::context::Context;
use crate::output::{Report, table};

#[derive(Serialize)]
struct MarketWithMarks {
    #[serde(flatten)]
    market: iono_client::market::Market,
    false_ends: BTreeMap<u32, FalseEnds>,
    abuse_ends: BTreeMap<u32, AbuseEnds>,
}

pub(crate) async fn run(context: &Context, args: &Market) -> Result<Report> {
    let query =
        MarketQuery { gpu: args.gpu, region: args.region, blocks: args.blocks, timeout: args.timeout };
    let client = context.client().await?;
    let chain = client.chain();
    let (market, false_ends, abuse_ends) =
        tokio::try_join!(client.market(&query), FalseEnds::all(chain), Box::pin(AbuseEnds::all(chain)))?;
    for Listing { registered, offer_error, .. } in &market.providers {
        if let Some(why) = offer_error {
            context.output.note(&format!("provider {} does not say its prices: {why}", registered.provider));
        }
    }
    if market.providers.is_empty() {
        context.output.note("no provider fits");
        if let Some(advice) = args.gpu.and_then(|model| model.spelling_advice()) {
            context.output.note(&advice);
        }
    }
    let mut text = vec![providers_table(&market.providers)];
    if !market.gpus.is_empty() {
        let rows = market
            .gpus
            .iter()
            .map(|gpus| vec![gpus.model.clone(), gpus.region.clone(), gpus.free.to_string()]);
        text.push(table(&["GPU", "REGION", "FREE"], rows));
    }
    text.extend(marks_table(&market.providers, &false_ends));
    text.extend(abuse_table(&market.providers, &abuse_ends));
    text.extend(speeds_table(&market.providers));
    text.extend(hosting_table(&market.providers));
    text.extend(super::traffic_limits::table_of(&market.providers));
    text.push(prices_table(&market.prices, args.blocks));
    Ok(Report::new(&MarketWithMarks { market, false_ends, abuse_ends }, text.join("\n\n")))
}

fn providers_table(listings: &[Listing]) -> String {
    let rows = listings.iter().map(|listing| {
        let provider = &listing.registered;
        let prices = listing.offer.as_ref().and_then(|offer| offer.dollars_per_hour.as_ref());
        let mut row = vec![
            provider.provider.to_string(),
            provider.state.to_owned(),
            provider.region.clone(),
            format!("{}/{}", provider.free_units, provider.total_units),
            listing.gpu_counts.clone(),
            provider.trust_tier.to_string(),
            provider.rating.map_or_else(|| format_rating(0), |rating| format!("{rating:.2}")),
        ];
        row.extend(prices.map_or_else(|| ["–"; 4].map(str::to_owned), ListPrices::columns));
        row
    });
    let head = [
        "PROVIDER",
        "STATE",
        "REGION",
        "FREE UNITS",
        "FREE GPUS",
        "TIER",
        "RATING",
        "$/CORE",
        "$/GIB",
        "$/GIB DISK",
        "$/GPU",
    ];
    table(&head, rows)
}

/// A table of the providers that tenants have marked; `None` when no listed provider is marked.
fn marks_table(listings: &[Listing], marks: &BTreeMap<u32, FalseEnds>) -> Option<String> {
    let ids = listings.iter().map(|listing| listing.registered.provider);
    let rows: Vec<_> = ids.filter_map(|id| Some(vec![id.to_string(), marks.get(&id)?.describe()])).collect();
    (!rows.is_empty()).then(|| table(&["PROVIDER", "FALSE ENDS"], rows))
}

/// A table of the leases that providers have ended for abuse; `None` when no listed provider has ended one.
fn abuse_table(listings: &[Listing], ends: &BTreeMap<u32, AbuseEnds>) -> Option<String> {
    let ids = listings.iter().map(|listing| listing.registered.provider);
    let rows: Vec<_> = ids.filter_map(|id| Some(vec![id.to_string(), ends.get(&id)?.describe()])).collect();
    (!rows.is_empty()).then(|| table(&["PROVIDER", "ENDED FOR ABUSE"], rows))
}

/// A table of the providers' speeds; `None` when no provider has a registered or measured speed.
fn speeds_table(listings: &[Listing]) -> Option<String> {
    let known = listings.iter().filter(|listing| listing.cpu_speed.is_some() || listing.gpu_check.is_some());
    let rows: Vec<_> = known
        .map(|Listing { registered, cpu_speed, gpu_check, .. }| {
            vec![
                registered.provider.to_string(),
                cpu_speed.map_or_else(|| "–".to_owned(), |speed| format!("{}%", speed.percent)),
                gpu_check.as_ref().map_or_else(|| "–".to_owned(), GpuCheck::describe),
            ]
        })
        .collect();
    (!rows.is_empty()).then(|| table(&["PROVIDER", "CORE SPEED", "GPU SPEED"], rows))
}

/// A table of the providers' sandboxes and of how long they keep volumes; `None` when no provider states either.
fn hosting_table(listings: &[Listing]) -> Option<String> {
    let offers =
        listings.iter().filter_map(|listing| Some((listing.registered.provider, listing.offer.as_ref()?)));
    let rows: Vec<_> = offers
        .filter(|(_, offer)| offer.sandbox.is_some() || offer.keeps_volumes_seconds > 0)
        .map(|(provider, offer)| {
            let sandbox = offer.sandbox.clone().unwrap_or_else(|| "–".to_owned());
            vec![provider.to_string(), sandbox, iono_client::time::format_span(offer.keeps_volumes_seconds)]
        })
        .collect();
    (!rows.is_empty()).then(|| table(&["PROVIDER", "SANDBOX", "KEEPS VOLUMES"], rows))
}

fn prices_table(classes: &BTreeMap<String, PriceRange>, blocks: u64) -> String {
    if classes.is_empty() {
        return format!("no bids in the last {blocks} blocks");
    }
    let rows = classes.iter().map(|(class, range)| {
        let class = if class == "unit" { "unit: 1 CPU, 4 GiB, 64 GiB".to_owned() } else { class.clone() };
        vec![
            class,
            format_dollars(range.low),
            format_dollars(range.median),
            format_dollars(range.high),
            range.count.to_string(),
        ]
    });
    table(&["$/HOUR IN BIDS", "LOW", "MEDIAN", "HIGH", "BIDS"], rows)
}
