//! Decides the highest price of a replica while a service is set up, and checks that the market could run it. Nothing
//! is paid here.
//!
//! A manifest may state its price. If it does not, it gets a *price by size*: a limit in dollars that follows from its
//! resources, with an allowance for the provider's gas. A *listed* price is what a provider's published price list asks
//! for a replica. The *payer* is the spending key that pays for the service, and the *description* is the service as
//! its owner has asked for it.

use iono_client::market::{Quote, QuoteOptions};
use iono_client::order::{ListedPrice, Price};
use iono_client::{Client, Error, ErrorKind, Manifest, OrderOptions, Result};
use iono_primitives::Rate;

use super::payer::Payer;
use crate::description::{Description, order_price};

/// A price by size covers the provider's gas up to about 3 gwei. A service has to order its replacements also on days
/// when gas costs more, so it allows this many times as much for it.
const GAS_ALLOWANCE_MULTIPLE: u32 = 2;
/// One dollar in the unit of a token's price.
const DOLLAR: u128 = 100_000_000;

/// What an order would reserve. No provider is asked.
pub(crate) async fn quote(client: &Client, manifest: &Manifest, price: Price) -> Result<Quote> {
    client.quote(manifest, &QuoteOptions { price, blocks: 0, timeout: None }).await
}

/// The price that a file states, in the payer's token.
pub(super) async fn rate_of_file(payer: &Payer, file: &Manifest, lease_secs: u32) -> Result<Rate> {
    let price = Price { token: Some(payer.token.id.to_string()), max_rate: None, duration: Some(lease_secs) };
    Ok(quote(&payer.client, file, price).await?.max_rate_per_hour.rate)
}

/// The highest price for a manifest that states none, in the payer's token.
pub(super) async fn rate_by_size(payer: &Payer, manifest: &Manifest, lease_secs: u32) -> Result<Rate> {
    let mut deployment = manifest.parse()?;
    // A price by size spreads the provider's gas over the ordered time. Naming half of that time doubles the allowance
    // for gas.
    deployment.limit_price_by_size(Some(lease_secs / GAS_ALLOWANCE_MULTIPLE));
    let tokens = payer.client.tokens_at_feed_prices().await?;
    let token = tokens.by_id(payer.token.id)?;
    if token.price == 0 {
        return Err(Error::new(ErrorKind::Usage, format!("{} has no price in dollars", token.symbol))
            .hint("say what you pay at most for a replica with --max-rate"));
    }
    // The price by size is in dollars. Convert it to the token, rounded up.
    Ok(Rate(deployment.price.rate.0.saturating_mul(DOLLAR).div_ceil(token.price)).min(Rate::MAX))
}

/// Refuses a service that no provider could run, or none at its price. Providers that are only busy are no reason, since
/// the controller keeps trying. Returns warnings, and the lowest listed price.
pub(super) async fn check(
    payer: &Payer,
    description: &Description,
) -> Result<(Vec<String>, Option<ListedPrice>)> {
    let (client, manifest, options) = order_of(payer, description);
    let suitable = client.suitable_providers(&manifest, &options).await?;
    if suitable.is_empty() {
        return Err(Error::new(
            ErrorKind::NoMatch,
            "no provider that answers could run a replica of this size",
        )
        .hint("nothing is paid; `iono market` shows who offers what"));
    }
    // The cheapest comes first. This fails if none of the providers can run the images.
    let listed = listed_prices(&client, &manifest, &options).await?;
    // A provider counts unless it is known to ask more than the highest price.
    let affordable = suitable.iter().filter(|provider| provider.is_within_max_rate != Some(false)).count();
    if affordable == 0 {
        let offered = payer.token.hourly(description.terms.max_rate).exact();
        let lowest =
            listed.first().map(|price| format!("; the lowest price is ${:.3}/h", price.dollars_per_hour()));
        let why =
            format!("all providers ask more than {offered} for a replica{}", lowest.unwrap_or_default());
        return Err(Error::new(ErrorKind::NoMatch, why).hint(
            "nothing is paid; raise --max-rate, or spread the providers' gas over a longer --duration",
        ));
    }
    let mut warnings = Vec::new();
    if affordable < description.replicas.min as usize {
        warnings.push(format!(
            "only {affordable} of the providers can run it, so replicas will share a provider"
        ));
    }
    Ok((warnings, listed.first().copied()))
}

/// The lowest price that a provider lists for a replica, if any does.
pub(super) async fn lowest_price(payer: &Payer, description: &Description) -> Option<ListedPrice> {
    let (client, manifest, options) = order_of(payer, description);
    listed_prices(&client, &manifest, &options).await.ok()?.first().copied()
}

async fn listed_prices(
    client: &Client,
    manifest: &Manifest,
    options: &OrderOptions,
) -> Result<Vec<ListedPrice>> {
    client.itemised_prices(manifest, options).await
}

/// The client, manifest and options with which one replica would be ordered.
fn order_of(payer: &Payer, description: &Description) -> (Client, Manifest, OrderOptions) {
    let workload = &description.workload;
    let client = if workload.manifest.placement.attested {
        payer.client.attested_only()
    } else {
        payer.client.clone()
    };
    let options = OrderOptions {
        price: order_price(payer.token.id, description.terms.max_rate, &description.replicas.times),
        providers: workload.provider_filter(),
        ..OrderOptions::default()
    };
    (client, workload.manifest.manifest(), options)
}
