//! Completes the options of an order that a spending key pays for, or whose lease renews: token, period and highest price.
//!
//! An order reserves its highest price for its whole duration, and all of that counts against the key's daily limit
//! until the order is decided. So the key would refuse an order with a generous highest price, even if the bids would
//! be far lower. That price is therefore lowered to what the key allows. The limits bind the key's *signer*, who rents
//! with it. They do not bind its *owner*, except in renewals.

use alloy::primitives::U256;
use iono_error::{Error, ErrorKind, Result};
use iono_primitives::Rate;
use iono_primitives::money::format_decimal;
use iono_reader::token::Tokens;
use iono_time::HOUR;

use super::listed_prices::ListedPrice;
use super::place::OrderOptions;
use crate::client::Client;
use crate::draft::{Cost, OrderDraft, Price, ProviderFilter};
use crate::event::Event;
use crate::manifest::Manifest;
use crate::prices::rate_of_dollars;
use crate::spending_keys::limits::{Pricing, RATE_DECIMALS, max_counted_seconds};
use crate::spending_keys::{KeyState, Limits, SpendingKey};

/// What bounds the highest price of an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Bound {
    /// The key's highest price for one lease.
    KeysRate,
    /// What is left of the key's daily limit.
    LeftOfLimit,
    /// The free money in the key's escrow account.
    FreeBalance,
    /// The daily limit has to pay for so many seconds of the renewing lease at once.
    Renewals { counted_seconds: u64 },
}

/// An order as far as a key's limits depend on it.
#[derive(Debug, Clone, Copy)]
struct OrderSize {
    pricing: Pricing,
    match_fee: U256,
    seconds: u64,
    /// For how long its lease renews, if its price has to fit the limit for all that time.
    renewal_seconds: Option<u64>,
}

impl OrderSize {
    /// The highest rate that a key allows, and the reason. The owner's own order does not count, but its renewals do.
    fn highest_rate(&self, key: &KeyState, is_owner: bool) -> Option<(Rate, Bound)> {
        let affordable = |amount: U256, seconds| {
            self.pricing.affordable_rate(amount.saturating_sub(self.match_fee), seconds)
        };
        let mut bounds = Vec::new();
        if !is_owner || self.renewal_seconds.is_some() {
            bounds.extend(key.limits.max_rate.map(|rate| (rate, Bound::KeysRate)));
        }
        if !is_owner {
            bounds.push((affordable(key.left(), self.seconds), Bound::LeftOfLimit));
            bounds.push((affordable(key.free, self.seconds), Bound::FreeBalance));
        }
        if let Some(whole_seconds) = self.renewal_seconds {
            let counted_seconds = max_counted_seconds(self.seconds, whole_seconds);
            bounds.push((affordable(key.limits.daily, counted_seconds), Bound::Renewals { counted_seconds }));
        }
        bounds.into_iter().min_by_key(|(rate, _)| *rate)
    }

    /// The error for an order that would need this rate.
    fn refusal(&self, key: &SpendingKey, state: &KeyState, bound: Bound, rate: Rate) -> Error {
        let reserve = |seconds| self.pricing.price(rate, seconds) + self.match_fee;
        match bound {
            Bound::KeysRate => key.rate_too_high(state),
            Bound::LeftOfLimit => key.over_limit(state, reserve(self.seconds)),
            Bound::FreeBalance => key.lacks_funds(reserve(self.seconds).saturating_sub(state.free)),
            Bound::Renewals { counted_seconds } => key.over_limit(state, reserve(counted_seconds)),
        }
    }
}

impl Client {
    /// The spending key that pays for an order, if the order or the client names its wallet.
    pub(super) async fn key_for(&self, options: &OrderOptions) -> Result<Option<SpendingKey>> {
        if let Some(wallet) = self.wallet(options.wallet)
            && let Some(key) = self.spending_key_of(wallet).await?
        {
            return Ok(Some(key));
        }
        if self.renewal_plan.is_some() {
            self.require_spending_keys().await?;
        }
        let needs_key = self.group_claim.is_some() || self.renewal_plan.is_some();
        match options.wallet.or(self.group_claim.map(|claim| claim.wallet)) {
            Some(wallet) if needs_key => {
                let why =
                    format!("this order needs a spending key, and escrow account {wallet} belongs to none");
                Err(Error::new(ErrorKind::Usage, why).hint("nothing was sent; leave --wallet out"))
            }
            _ => Ok(None),
        }
    }

    /// The options with what the key and the renewal decide. A highest price is only ever lowered.
    pub(super) async fn fit_options(
        &self,
        manifest: &Manifest,
        options: &OrderOptions,
        tokens: &Tokens,
        key: Option<&SpendingKey>,
    ) -> Result<OrderOptions> {
        let mut options = options.clone();
        let mut state = None;
        if let Some(key) = key {
            options.price.token = Some(token_of(key, tokens, options.price.token.as_deref())?);
            let is_owner = key.is_used_by_owner().await?;
            state = Some(if is_owner { key.info().await? } else { key.signers_state().await? });
        }
        let mut renewal_seconds = None;
        if let Some(plan) = &self.renewal_plan {
            // The price has to fit the daily limit for all renewals only if the user has named none. Whoever names a price
            // may count on a higher limit by the time of the renewals.
            renewal_seconds = options.price.max_rate.is_none().then_some(plan.seconds);
            let limits = state.as_ref().map_or(Limits::NONE, |state| state.limits);
            options.price = self.renewing_price(manifest, &options, tokens, plan, limits).await?;
        }
        let (Some(key), Some(state)) = (key, state) else { return Ok(options) };
        let lowered = self.lowered_rate(manifest, &options, tokens, key, &state, renewal_seconds).await?;
        if let Some(rate) = lowered {
            options.price.max_rate = Some(exact_hourly(rate));
        }
        Ok(options)
    }

    /// The highest price that the key allows, if that is below the order's. It is an error if no provider asks so
    /// little, since the order would only cost gas and hide the reason.
    async fn lowered_rate(
        &self,
        manifest: &Manifest,
        options: &OrderOptions,
        tokens: &Tokens,
        key: &SpendingKey,
        state: &KeyState,
        renewal_seconds: Option<u64>,
    ) -> Result<Option<Rate>> {
        let draft = self.price_draft(manifest, &options.price, tokens)?;
        let cost = draft.cost(self.chain()).await?;
        let size = OrderSize {
            pricing: pricing_of(&draft, &cost),
            match_fee: cost.match_fee,
            seconds: draft.duration.into(),
            renewal_seconds,
        };
        let highest = size.highest_rate(state, key.is_used_by_owner().await?);
        let Some((rate, bound)) = highest.filter(|(rate, _)| *rate < draft.rate) else { return Ok(None) };
        let prices = self.published_prices(manifest, options).await?;
        let cheapest =
            prices.first().map(|price| rate_of_dollars(price.dollars_per_hour(), draft.token.price));
        let is_below_every_offer = cheapest.is_some_and(|cheapest| cheapest > rate);
        if rate.0 == 0 || is_below_every_offer {
            return Err(size.refusal(key, state, bound, cheapest.unwrap_or(draft.rate)));
        }
        self.emit(Event::PriceLowered { key: key.name().to_owned(), rate: draft.token.hourly(rate) });
        Ok(Some(rate))
    }

    /// The published prices of the providers that may bid, the cheapest first.
    pub(super) async fn published_prices(
        &self,
        manifest: &Manifest,
        options: &OrderOptions,
    ) -> Result<Vec<ListedPrice>> {
        // Such a client must not connect to whatever address a provider has registered.
        if self.is_public_only() {
            return Ok(Vec::new());
        }
        self.itemised_prices(manifest, options).await
    }

    /// A draft of which only token, rate and duration are meant.
    pub(super) fn price_draft(
        &self,
        manifest: &Manifest,
        price: &Price,
        tokens: &Tokens,
    ) -> Result<OrderDraft> {
        let deployment = manifest.ordered_for(price.duration).parse()?;
        OrderDraft::new(&deployment, tokens, self.default_token(), price, None, ProviderFilter::Anyone)
    }
}

pub(super) fn pricing_of(draft: &OrderDraft, cost: &Cost) -> Pricing {
    Pricing { decimals: draft.token.decimals, payer_fee_basis_points: cost.payer_fee_basis_points }
}

/// The number of the key's token as text; an error if the order asks for another one.
fn token_of(key: &SpendingKey, tokens: &Tokens, asked: Option<&str>) -> Result<String> {
    let own = key.token();
    if let Some(asked) = asked
        && tokens.find(asked)?.id != own.id
    {
        let why = format!("spending key {} pays only in {}", key.name(), own.symbol);
        return Err(Error::new(ErrorKind::Usage, why).hint("nothing was sent; leave --token out"));
    }
    Ok(own.id.to_string())
}

/// The text of which [`Rate::from_hourly`] gives this very rate.
pub(super) fn exact_hourly(rate: Rate) -> String {
    format_decimal(U256::from(rate.0) * U256::from(HOUR), RATE_DECIMALS)
}

#[cfg(test)]
mod tests {
    use iono_time::DAY;

    use super::*;

    fn key(daily: u64, used: u64, free: u64, max_rate: Option<&str>) -> KeyState {
        let max_rate = max_rate.map(|text| Rate::from_hourly(text).unwrap());
        let limits = Limits { daily: U256::from(daily), max_rate, expires_at: None };
        KeyState { signer: None, limits, used: U256::from(used), free: U256::from(free) }
    }

    #[test]
    fn the_tightest_bound_sets_the_price() {
        let pricing = Pricing { decimals: 0, payer_fee_basis_points: 0 };
        let renewals = Bound::Renewals { counted_seconds: 40 * HOUR };
        // The key, whether its owner orders, for how long the lease renews, and the price of ten hours with its reason.
        let cases = [
            (key(101, 0, 500, None), false, None, Some(("10", Bound::LeftOfLimit))),
            (key(101, 80, 500, None), false, None, Some(("2", Bound::LeftOfLimit))),
            (key(101, 101, 500, None), false, None, Some(("0", Bound::LeftOfLimit))),
            (key(101, 0, 51, None), false, None, Some(("5", Bound::FreeBalance))),
            (key(101, 0, 500, Some("3")), false, None, Some(("3", Bound::KeysRate))),
            (key(101, 0, 500, None), false, Some(30 * DAY), Some(("2.5", renewals))),
            (key(101, 101, 0, Some("3")), true, None, None),
            (key(101, 101, 0, Some("3")), true, Some(30 * DAY), Some(("2.5", renewals))),
        ];
        for (key, is_owner, renewal_seconds, expected) in cases {
            let size = OrderSize { pricing, match_fee: U256::ONE, seconds: 10 * HOUR, renewal_seconds };
            let highest = size.highest_rate(&key, is_owner).map(|(rate, bound)| (rate.hourly(), bound));
            assert_eq!(highest, expected.map(|(rate, bound)| (rate.to_owned(), bound)), "{key:?}");
        }
    }

    #[test]
    fn a_lowered_rate_is_not_rounded_up() {
        for rate in [Rate(1), Rate(277_777_777_777), Rate::MAX] {
            assert_eq!(Rate::from_hourly(&exact_hourly(rate)), Ok(rate));
        }
    }
}
