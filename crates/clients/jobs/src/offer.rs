//! What all orders of a job offer: the highest price, from the tenant or from the providers' price lists.

use std::time::Duration;

use iono_client::market::QuoteOptions;
use iono_client::order::{Needs, Price};
use iono_client::token::Token;
use iono_client::{Client, Error, ErrorKind, Manifest, OrderOptions, Result};
use iono_time::Backoff;

use crate::budget::OrderPrice;
use crate::context::Context;
use crate::event::JobEvent;
use crate::manifest::{SERVICE, manifest};
use crate::spec::Terms;
use crate::supply::OrderPlan;

/// The usual highest price is this many times the median of the price lists.
const MEDIAN_PRICE_FACTOR: f64 = 2.0;
/// The usual highest price is at least this, since providers have lowest prices that are not in their lists.
const MIN_DOLLARS_PER_HOUR: f64 = 0.02;
/// How long a lease may take to start. Images for GPUs have many gigabytes.
const START_TIMEOUT: Duration = Duration::from_secs(1_800);
/// A provider may be slow to answer, or still be removing the tenant's last job.
const PRICE_LIST_RETRY: Backoff = Backoff::constant(Duration::from_secs(2)).attempts(4);
/// A dollar in the unit of tokens' prices.
const DOLLAR: f64 = 1e8;

/// What a provider with room for the workload asks for it.
pub(crate) struct ListedPrice {
    provider: u32,
    dollars_per_hour: f64,
}

/// What the orders of a run have in common.
pub(crate) struct Offer {
    options: OrderOptions,
    pub(crate) price: OrderPrice,
    /// The providers whose listed price it meets, the cheapest first.
    pub(crate) providers: Vec<u32>,
}

impl Offer {
    /// Asks the market, and tells the tenant what a lease may cost.
    pub(crate) async fn quote(context: &Context) -> Result<Self> {
        let Context { client, token, .. } = context;
        let spec = context.spec();
        let manifest = manifest(spec, SERVICE)?;
        let mut options = OrderOptions { needs: spec.needs(), ..order_options(&spec.terms, token) };

        // The lists give the usual price, and the providers over which several leases are spread.
        let mut listed = Vec::new();
        if spec.terms.max_rate.is_none() || spec.max_leases() > 1 {
            listed = wait_for_listed_prices(client, &manifest, &options).await?;
        }
        if spec.terms.max_rate.is_none() {
            let usual = usual_max_rate(&listed, token).ok_or_else(|| no_price(options.needs))?;
            options.price.max_rate = Some(usual);
        }

        let quote_options = QuoteOptions { price: options.price.clone(), blocks: 0, timeout: None };
        let quote = client.quote(&manifest, &quote_options).await?;
        listed.retain(|price| price.dollars_per_hour <= quote.max_dollars_per_hour);
        context.emit(JobEvent::Quoted {
            job: context.job.id().to_owned(),
            max_rate: quote.max_rate_per_hour,
            budget: context.budget.limit.map(|limit| token.amount(limit)),
        });
        let price = OrderPrice {
            match_fee: quote.match_fee.units,
            full_seconds: spec.terms.duration,
            full_rent: quote.max_cost.units + quote.payer_fee.units,
        };
        Ok(Self { options, price, providers: listed.iter().map(|price| price.provider).collect() })
    }

    /// The options of one order.
    pub(crate) fn options_for(&self, plan: &OrderPlan) -> OrderOptions {
        let mut options = self.options.clone();
        options.providers = plan.bidders.filter.clone();
        options.price.duration = Some(plan.prepayment.seconds);
        options
    }
}

/// The options of an order as the tenant's terms set them.
pub(crate) fn order_options(terms: &Terms, token: &Token) -> OrderOptions {
    OrderOptions {
        price: Price {
            token: Some(token.id.to_string()),
            max_rate: terms.max_rate.clone(),
            duration: Some(terms.duration),
        },
        providers: terms.filter(&[]).unwrap_or_default(),
        region: terms.region,
        verified: terms.verified,
        timeout: START_TIMEOUT,
        ..OrderOptions::default()
    }
}

/// The highest price unless the tenant names one, in whole tokens an hour. `None` if no price is listed.
pub(crate) fn usual_max_rate(cheapest_first: &[ListedPrice], token: &Token) -> Option<String> {
    let median = cheapest_first.get(cheapest_first.len() / 2)?;
    let dollars = (median.dollars_per_hour * MEDIAN_PRICE_FACTOR).max(MIN_DOLLARS_PER_HOUR);
    let whole_tokens = dollars * DOLLAR / token.price as f64;
    Some(format!("{whole_tokens:.9}"))
}

/// The error for a workload that has no usual price.
pub(crate) fn no_price(needs: Needs) -> Error {
    let also = if needs.private_network {
        " and private networks"
    } else if needs.kept_volumes_seconds > 0 {
        " and a day's room for its outputs"
    } else {
        ""
    };
    Error::new(ErrorKind::NoMatch, format!("no provider with room for the job{also} publishes a price"))
        .hint("`iono market` shows what is free; ask for less, or name your price with --max-rate")
}

/// Asks the providers once. The cheapest is first.
pub(crate) async fn listed_prices(
    client: &Client,
    manifest: &Manifest,
    options: &OrderOptions,
) -> Result<Vec<ListedPrice>> {
    let listed = client.listed_prices(manifest, options).await?;
    Ok(listed
        .into_iter()
        .map(|(provider, dollars_per_hour)| ListedPrice { provider, dollars_per_hour })
        .collect())
}

/// Asks the providers a few times while none has room.
pub(crate) async fn wait_for_listed_prices(
    client: &Client,
    manifest: &Manifest,
    options: &OrderOptions,
) -> Result<Vec<ListedPrice>> {
    let mut retries = PRICE_LIST_RETRY.start();
    loop {
        let listed = listed_prices(client, manifest, options).await?;
        if !listed.is_empty() || !retries.wait().await {
            return Ok(listed);
        }
    }
}
