//! What a job's orders offer, and who may bid for each. Orders that all may take would go to the same best provider, so
//! an array divides the providers into groups.

use std::time::Duration;

use iono_client::market::QuoteOptions;
use iono_client::order::{Needs, Price, ProviderFilter};
use iono_client::token::Token;
use iono_client::{Client, Error, ErrorKind, Manifest, OrderOptions, Result};

use crate::context::Context;
use crate::event::JobEvent;
use crate::manifest::{SERVICE, manifest};
use crate::payment::OrderPrice;
use crate::spec::{MAX_LISTED, Terms};

/// The highest price unless the tenant names one: this many times the median of the price lists.
const PRICE_FACTOR: f64 = 2.0;
/// In dollars an hour. Providers have lowest prices, which are not in their lists.
const MIN_MAX_PRICE: f64 = 0.02;
/// Images for GPUs have many gigabytes.
const START_TIMEOUT: Duration = Duration::from_secs(1_800);
/// How often providers are asked while none has room, and the time between.
const PRICE_ATTEMPTS: (u32, Duration) = (4, Duration::from_secs(2));
/// A dollar in the unit of tokens' prices.
const DOLLAR: f64 = 1e8;

pub(crate) struct Placement {
    /// Without a duration and providers.
    pub(crate) options: OrderOptions,
    pub(crate) price: OrderPrice,
    pub(crate) groups: Groups,
}

impl Placement {
    pub(crate) async fn quote(context: &Context) -> Result<Self> {
        let (Context { client, token, .. }, spec) = (context, context.spec());
        let (terms, manifest) = (&spec.terms, manifest(spec, SERVICE));
        let mut options = OrderOptions { needs: spec.needs(), ..order_options(terms, token) };
        let needs_lists = terms.max_rate.is_none() || spec.parallel() > 1;
        let mut listed =
            if needs_lists { listed_prices(client, &manifest, &options).await? } else { Vec::new() };
        if terms.max_rate.is_none() {
            options.price.max_rate =
                Some(usual_max_rate(&listed, token).ok_or_else(|| no_price(options.needs))?);
        }
        let quote = client
            .quote(&manifest, &QuoteOptions { price: options.price.clone(), blocks: 0, timeout: None })
            .await?;
        listed.retain(|(_, dollars)| *dollars <= quote.max_dollars_per_hour);
        let (job, budget) = (context.job.id().to_owned(), context.budget.map(|budget| token.amount(budget)));
        context.emit(JobEvent::Quoted { job, max_rate: quote.max_rate_per_hour, budget });
        let (match_fee, bill) = (quote.match_fee.units, quote.max_cost.units + quote.payer_fee.units);
        let groups = Groups::new(listed.into_iter().map(|(provider, _)| provider).collect(), spec.parallel());
        Ok(Self { options, price: OrderPrice { match_fee, bill, seconds: terms.duration }, groups })
    }
}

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

/// The highest price unless the tenant names one, in whole tokens an hour.
pub(crate) fn usual_max_rate(listed: &[(u32, f64)], token: &Token) -> Option<String> {
    let dollars = (listed.get(listed.len() / 2)?.1 * PRICE_FACTOR).max(MIN_MAX_PRICE);
    Some(format!("{:.9}", dollars * DOLLAR / token.price as f64))
}

pub(crate) fn no_price(needs: Needs) -> Error {
    let (network, outputs) = (needs.private_network, needs.kept_volumes_seconds > 0);
    let also = if network {
        " and private networks"
    } else if outputs {
        " and a day's room for its outputs"
    } else {
        ""
    };
    Error::new(ErrorKind::NoMatch, format!("no provider with room for the job{also} publishes a price"))
        .hint("`iono market` shows what is free; ask for less, or name your price with --max-rate")
}

/// A provider may be slow to answer, or still be removing the tenant's last job.
pub(crate) async fn listed_prices(
    client: &Client,
    manifest: &Manifest,
    options: &OrderOptions,
) -> Result<Vec<(u32, f64)>> {
    for _ in 1..PRICE_ATTEMPTS.0 {
        let listed = client.listed_prices(manifest, options).await?;
        if !listed.is_empty() {
            return Ok(listed);
        }
        tokio::time::sleep(PRICE_ATTEMPTS.1).await;
    }
    client.listed_prices(manifest, options).await
}

/// Providers that bid against each other, with the number of orders that each group got.
pub(crate) struct Groups(Vec<(Vec<u32>, usize)>);

impl Groups {
    /// `providers` starts with the cheapest.
    fn new(providers: Vec<u32>, parallel: usize) -> Self {
        let count = if parallel > 1 { providers.len().min(parallel) } else { 0 };
        let group =
            |first| (providers.iter().copied().skip(first).step_by(count).take(MAX_LISTED).collect(), 0);
        Self((0..count).map(group).collect())
    }

    /// Who may bid for the next order, and their group. Without one, all may that the tenant allows.
    pub(crate) fn next(&mut self, terms: &Terms, avoided: &[u32]) -> Option<(ProviderFilter, Option<usize>)> {
        let usable = self
            .0
            .iter_mut()
            .enumerate()
            .filter(|(_, (group, _))| group.iter().any(|id| !avoided.contains(id)));
        let Some((index, (group, orders))) = usable.min_by_key(|(_, (_, orders))| *orders) else {
            return Some((terms.filter(avoided)?, None));
        };
        *orders += 1;
        let allowed = group.iter().copied().filter(|id| !avoided.contains(id)).collect();
        Some((ProviderFilter::Allowed(allowed), Some(index)))
    }

    /// None of the group has taken an order.
    pub(crate) fn remove(&mut self, index: usize) {
        self.0[index].0.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::ProviderFilter::{Allowed, Anyone, Denied};
    use super::*;

    #[test]
    fn orders_take_turns_among_groups_until_none_is_left() {
        let (terms, mut groups) = (crate::spec::tests::spec().terms, Groups::new(vec![5, 1, 3], 2));
        assert_eq!(groups.next(&terms, &[]), Some((Allowed(vec![5, 3]), Some(0))));
        assert_eq!(groups.next(&terms, &[]), Some((Allowed(vec![1]), Some(1))));
        assert_eq!(groups.next(&terms, &[1, 5]), Some((Allowed(vec![3]), Some(0))));
        groups.remove(0);
        assert_eq!(groups.next(&terms, &[1]), Some((Denied(vec![1]), None)));
        assert_eq!(groups.next(&Terms { allow: vec![1], ..terms.clone() }, &[1]), None);
        assert_eq!(Groups::new(vec![5, 1], 1).next(&terms, &[]), Some((Anyone, None)));
        assert!(Groups::new((1..10_000).collect(), 4).0.iter().all(|(group, _)| group.len() == MAX_LISTED));
    }
}
