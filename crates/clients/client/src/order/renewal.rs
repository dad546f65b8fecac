//! Orders a lease that renews: chooses its period, and marks it before its provider gets the manifest.
//!
//! The *period* is the time that each renewal adds. The *mark* is an entry in the contract of the spending key that
//! pays. It lets anybody extend the lease from the key's money, within a budget and up to a last time.

use iono_bindings::LeaseWords;
use iono_error::{Error, ErrorKind, Result};
use iono_manifest::Mode;
use iono_primitives::Rate;
use iono_reader::token::Tokens;
use iono_time::format::format_span;

use super::key_options::{exact_hourly, pricing_of};
use super::listed_prices::ListedPrice;
use super::misfit::close_for_misfit;
use super::pending::PendingOrder;
use super::place::OrderOptions;
use crate::client::Client;
use crate::draft::{DEFAULT_DURATION, Price};
use crate::manifest::Manifest;
use crate::prices::{dollars, rate_of_dollars};
use crate::spending_keys::limits::default_period;
use crate::spending_keys::{Limits, RenewalPlan};

/// Unless the user names a price or a period, a renewing order accepts at most this multiple of the median listed price.
/// A manifest's own limit is often far higher, and would make the period short and its reserve large.
const LISTED_PRICE_MULTIPLE: f64 = 2.0;

impl Client {
    /// The price and duration of a renewing lease. Its duration is its period too, because a provider spreads its gas
    /// over the ordered time: so each period pays for the gas of one renewal, and for no more.
    pub(super) async fn renewing_price(
        &self,
        manifest: &Manifest,
        options: &OrderOptions,
        tokens: &Tokens,
        plan: &RenewalPlan,
        limits: Limits,
    ) -> Result<Price> {
        let mut price = options.price.clone();
        price.duration.get_or_insert(DEFAULT_DURATION);
        let draft = self.price_draft(manifest, &price, tokens)?;
        if let Some(budget) = &plan.budget {
            draft.token.parse(budget)?;
        }
        if let Some(period_seconds) = options.price.duration {
            require_renewals(plan, period_seconds)?;
            return Ok(price);
        }

        // The user has named no period. The default depends on the order's highest price, so that is first bounded by
        // what providers publish.
        let mut median = None;
        // A gateway publishes neither the prices of its light nodes nor their share, which multiplies the gas in its bid.
        let has_listed_prices = manifest.parse()?.mode != Mode::Fizz;
        if price.max_rate.is_none() && has_listed_prices {
            let for_a_day = OrderOptions { price: price.clone(), ..options.clone() };
            let listed = self.published_prices(manifest, &for_a_day).await?;
            median = listed.get(listed.len() / 2).copied().filter(|price| price.dollars_per_hour() > 0.0);
        }
        let highest_rate = |seconds: u32| match median {
            Some(median) => {
                draft.rate.min(rate_of_dollars(accepted_dollars_per_hour(median, seconds), draft.token.price))
            }
            None => draft.rate,
        };

        // Choose the period by that price and the key's daily limit. The highest price is then computed again for this
        // period, since the share of the provider's gas depends on it.
        let rate = highest_rate(DEFAULT_DURATION).min(limits.max_rate.unwrap_or(Rate::MAX));
        let pricing = pricing_of(&draft, &draft.cost(self.chain()).await?);
        let seconds_in_limit = pricing.affordable_seconds(limits.daily, rate);
        let period_seconds = default_period(dollars(rate, draft.token.price), seconds_in_limit, plan.seconds);
        price.duration = Some(period_seconds);
        if median.is_some() {
            price.max_rate = Some(exact_hourly(highest_rate(period_seconds)));
        }
        Ok(price)
    }
}

/// The highest price of an order for so many seconds, by the median of the prices that are listed for a day.
fn accepted_dollars_per_hour(median: ListedPrice, seconds: u32) -> f64 {
    let gas_per_hour = median.gas_dollars_per_hour * f64::from(DEFAULT_DURATION) / f64::from(seconds);
    LISTED_PRICE_MULTIPLE * (median.rent_dollars_per_hour + gas_per_hour)
}

fn require_renewals(plan: &RenewalPlan, period_seconds: u32) -> Result<()> {
    if plan.seconds > u64::from(period_seconds) {
        return Ok(());
    }
    let period = format_span(period_seconds.into());
    let why = format!(
        "a lease that is ordered for {period} has nothing to renew within {}",
        format_span(plan.seconds)
    );
    Err(Error::new(ErrorKind::Usage, why).hint("nothing was sent; raise --renew-for, or lower --duration"))
}

impl PendingOrder {
    /// Marks the new lease as renewing, if a plan asks for that, and funds the renewals. A resumed deployment may have
    /// the mark already. The lease is closed if it has to renew, and its provider says that it does not do that.
    pub(super) async fn set_up_renewal(&mut self, words: &LeaseWords) -> Result<()> {
        if self.renewal_plan.is_none() && !self.client.renewable_only {
            return Ok(());
        }
        let lease = self.client.lease(self.id);
        let is_marked = lease.renewal().await?.is_some();
        // A provider that has registered since the order was not asked before.
        if !is_marked && lease.renewing_provider(words).await.is_ok_and(|hosting| hosting.is_none()) {
            return Err(close_for_misfit(&lease, "does not renew leases").await);
        }
        let Some(plan) = &self.renewal_plan else { return Ok(()) };
        if !is_marked {
            self.receipts.push(lease.mark_as_planned(plan, words.duration).await?);
        }
        lease.fund_own_renewal().await?;
        self.client.store().save_renewal_plan(self.record.hash, None).await
    }
}
