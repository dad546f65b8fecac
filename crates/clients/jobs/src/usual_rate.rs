//! Chooses the highest price of an order whose tenant names none, from the prices that providers list.
//!
//! The job reserves that price from its budget, so it should be little more than a bid needs. A bid has two parts: the
//! rent, and the provider's gas for the lease, which is the same sum however short the lease is. They are kept apart
//! here, since an order that the budget shortens needs a higher rate to pay the same gas.

use iono_client::U256;
use iono_client::order::ListedPrice;
use iono_client::token::Token;
use iono_primitives::Rate;
use iono_primitives::money::{HOUR, format_decimal};

/// The usual rate is this many times the median of the price lists, which also leaves room for gas to get dearer.
const MEDIAN_PRICE_FACTOR: f64 = 2.0;
/// A budget that is too small for the usual rate offers this many times the lowest price on the lists.
const LOWEST_PRICE_FACTOR: f64 = 1.1;
/// The lowest rent of a usual rate, since providers have lowest prices that are not in their lists.
const MIN_DOLLARS_PER_HOUR: f64 = 0.02;
/// A dollar in the unit of tokens' prices.
const DOLLAR: f64 = 1e8;
/// A rate counts in 1e-18 whole tokens.
const RATE_DECIMALS: u8 = 18;

/// A highest price in its two parts.
#[derive(Debug, Clone, Copy)]
pub(crate) struct UsualRate {
    pub(crate) rent: Rate,
    /// The provider's gas, spread over `full_seconds`.
    pub(crate) gas: Rate,
    pub(crate) full_seconds: u32,
}

impl UsualRate {
    /// Derives the usual rate from the prices for an order of `full_seconds`. `None` if no price is listed.
    pub(crate) fn new(cheapest_first: &[ListedPrice], token: &Token, full_seconds: u32) -> Option<Self> {
        let median = cheapest_first.get(cheapest_first.len() / 2)?;
        Self::above(median, MEDIAN_PRICE_FACTOR, token, full_seconds)
    }

    /// A rate for a small budget: just above the price of the provider with the least gas, since gas is most of what a
    /// short order locks.
    pub(crate) fn thrifty(cheapest_first: &[ListedPrice], token: &Token, full_seconds: u32) -> Option<Self> {
        // Only rents near the median count. Otherwise one provider could list no gas and any rent, and so set the price
        // of all small jobs.
        let median = cheapest_first.get(cheapest_first.len() / 2)?;
        let highest_rent = median.rent_dollars_per_hour * MEDIAN_PRICE_FACTOR;
        let usual = cheapest_first.iter().filter(|price| price.rent_dollars_per_hour <= highest_rent);
        let min_gas =
            usual.min_by(|one, other| one.gas_dollars_per_hour.total_cmp(&other.gas_dollars_per_hour))?;
        Self::above(min_gas, LOWEST_PRICE_FACTOR, token, full_seconds)
    }

    fn above(price: &ListedPrice, factor: f64, token: &Token, full_seconds: u32) -> Option<Self> {
        let to_rate = |dollars_per_hour: f64| {
            let whole_tokens = dollars_per_hour * DOLLAR / token.price as f64;
            Rate::from_hourly(&format!("{whole_tokens:.9}")).ok()
        };
        Some(Self {
            rent: to_rate((price.rent_dollars_per_hour * factor).max(MIN_DOLLARS_PER_HOUR))?,
            gas: to_rate(price.gas_dollars_per_hour * factor)?,
            full_seconds,
        })
    }

    /// The highest rate of an order for so many seconds. A shorter order has less time to pay the same gas.
    pub(crate) fn for_seconds(self, seconds: u32) -> Rate {
        Rate(self.rent.0 + self.gas.0 * u128::from(self.full_seconds) / u128::from(seconds.max(1)))
    }

    /// The highest rate of an order for so many seconds in whole tokens an hour, without rounding: an order must not
    /// cost more than was reserved for it.
    pub(crate) fn exact_hourly(self, seconds: u32) -> String {
        format_decimal(U256::from(self.for_seconds(seconds).0) * U256::from(HOUR), RATE_DECIMALS)
    }

    /// The highest rate for the full time, in whole tokens an hour.
    pub(crate) fn hourly(self) -> String {
        self.for_seconds(self.full_seconds).hourly()
    }
}
