//! What stored and sent bytes cost.

use std::fmt;

use alloy_primitives::U256;
use serde::{Deserialize, Serialize};

use crate::error::FormatError;

/// The number of seconds that a price of storage pays for, which is 30 days.
pub const MONTH: u64 = 30 * 24 * 60 * 60;
const BYTES_PER_TERABYTE: u64 = 1_000_000_000_000;
/// Prices of bytes and of tokens count in 1e-8 dollars.
const PRICE_UNITS_PER_DOLLAR: f64 = 1e8;
/// The highest price, which still fits into 64 bits.
const MAX_DOLLARS: f64 = 1e10;
/// Costs count in 1e-18 whole tokens, whatever decimals the token has, so that small ones are not rounded to zero.
const PRECISE_UNITS_PER_TOKEN: u64 = 1_000_000_000_000_000_000;

/// What a holder asks for, or the most that an owner pays.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Prices {
    /// The price of keeping one copy for 30 days.
    pub storage: Price,
    /// The price of sending.
    pub traffic: Price,
}

impl Prices {
    /// Whether neither price is above its ceiling.
    #[must_use]
    pub fn is_within(self, ceiling: Self) -> bool {
        self.storage <= ceiling.storage && self.traffic <= ceiling.traffic
    }
}

impl fmt::Display for Prices {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "${} a TB and month, ${} a TB sent", self.storage.dollars(), self.traffic.dollars())
    }
}

/// The price of a terabyte, in 1e-8 dollars.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Price(pub u64);

impl Price {
    /// Converts a price in dollars, as settings and options have it.
    pub fn from_dollars(dollars: f64) -> Result<Self, FormatError> {
        if !(0.0..=MAX_DOLLARS).contains(&dollars) {
            return Err(FormatError::Invalid("a price is 0 to 10^10 dollars"));
        }
        Ok(Self((dollars * PRICE_UNITS_PER_DOLLAR).round() as u64))
    }

    /// Returns the price in dollars.
    #[must_use]
    pub fn dollars(self) -> f64 {
        self.0 as f64 / PRICE_UNITS_PER_DOLLAR
    }

    /// Returns the cost of keeping `bytes` for `seconds`, in 1e-18 whole tokens and rounded down. A whole token is
    /// worth `token_price` × 1e-8 dollars.
    #[must_use]
    pub fn rent(self, bytes: u64, seconds: u64, token_price: u128) -> U256 {
        // There is one division, at the end, so that the result is rounded only once.
        let byte_seconds = U256::from(bytes) * U256::from(seconds);
        let scale = U256::from(PRECISE_UNITS_PER_TOKEN / BYTES_PER_TERABYTE);
        let dividend = U256::from(self.0) * byte_seconds * scale;
        let divisor = U256::from(MONTH) * U256::from(token_price.max(1));
        dividend / divisor
    }

    /// Returns the cost of bytes that are paid once, such as traffic, in the units of [`Price::rent`].
    #[must_use]
    pub fn of(self, bytes: u64, token_price: u128) -> U256 {
        self.rent(bytes, MONTH, token_price)
    }
}
