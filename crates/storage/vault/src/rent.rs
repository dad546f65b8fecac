//! What stored bytes cost.

use std::fmt;

use alloy::primitives::U256;
use serde::{Deserialize, Serialize};

use crate::error::FormatError;

/// In seconds.
pub const DAY: u64 = 86_400;
/// Seconds for which holders keep a piece that is freed, or that no commit names. A freed one is billed meanwhile.
pub const RETENTION: u64 = 7 * DAY;
/// Seconds for which holders keep an unpaid vault, or a copy that only the indexer has released.
pub const GRACE: u64 = 30 * DAY;
/// The time that a price is for.
pub const MONTH: u64 = 30 * DAY;
/// A piece is billed as at least this, since its file takes a block.
pub const MIN_BILLED_BYTES: u32 = 4_096;
const TERABYTE: u64 = 1_000_000_000_000;
const DOLLAR: f64 = 1e8;

/// What a holder asks for, or the most that an owner pays.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Prices {
    /// For keeping one copy for 30 days.
    pub storage: Price,
    /// For sending.
    pub traffic: Price,
}

impl Prices {
    /// Whether neither is above its ceiling.
    #[must_use]
    pub fn is_within(self, ceiling: Self) -> bool {
        self.storage <= ceiling.storage && self.traffic <= ceiling.traffic
    }
}

/// For a terabyte, in 1e-8 dollars.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Price(pub u64);

impl Price {
    /// From dollars, as settings have it.
    pub fn from_dollars(dollars: f64) -> Result<Self, FormatError> {
        let is_valid = (0.0..=1e10).contains(&dollars);
        is_valid
            .then(|| Self((dollars * DOLLAR).round() as u64))
            .ok_or(FormatError::Invalid("a price is 0 to 10^10 dollars"))
    }

    /// In dollars.
    #[must_use]
    pub fn dollars(self) -> f64 {
        self.0 as f64 / DOLLAR
    }

    /// The rent in 1e-18 whole tokens, for a token that is worth `token_price` × 1e-8 dollars.
    #[must_use]
    pub fn rent(self, bytes: u64, seconds: u64, token_price: u128) -> U256 {
        let [price, bytes, seconds, scale] =
            [self.0, bytes, seconds, 10_u64.pow(18) / TERABYTE].map(U256::from);
        price * bytes * seconds * scale / (U256::from(MONTH) * U256::from(token_price.max(1)))
    }

    /// As [`Price::rent`], for bytes that are paid once.
    #[must_use]
    pub fn of(self, bytes: u64, token_price: u128) -> U256 {
        self.rent(bytes, MONTH, token_price)
    }
}

impl fmt::Display for Prices {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "${} a TB and month, ${} a TB sent", self.storage.dollars(), self.traffic.dollars())
    }
}
