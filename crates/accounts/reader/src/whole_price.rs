//! One total in dollars for what is paid in a token and what is paid for gas. Quotes, summaries and bills show it.
//!
//! `Transactor::dollar_rates` reads the prices at which the parts are converted.

#[cfg(test)]
mod tests;

use std::fmt;
use std::ops::{Add, AddAssign};

use alloy::primitives::U256;
use iono_primitives::money::{format_decimal, parse_decimal};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::amount::{Amount, ETHER_DECIMALS};

/// Dollars have as many decimals as the usual dollar tokens, so their amounts convert without rounding.
const DOLLAR_DECIMALS: u8 = 6;
const MICROS_PER_DOLLAR: u64 = 1_000_000;
/// The market's prices are in 1e-8 dollars, so a millionth of a dollar is this many of their units.
const PRICE_UNITS_PER_MICRO: u64 = 100;

/// An amount of dollars. It is `"12.341"` in JSON. It is displayed as `$12.35`, or below a dollar as `$0.0342`, and is
/// rounded up for that, so that no limit looks lower than it is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, JsonSchema)]
#[schemars(with = "String")]
pub struct Dollars {
    micros: U256,
}

impl Dollars {
    #[doc(hidden)]
    pub const fn whole(dollars: u64) -> Self {
        Self { micros: U256::from_limbs([dollars * MICROS_PER_DOLLAR, 0, 0, 0]) }
    }

    /// `price` is in 1e-8 dollars.
    #[doc(hidden)]
    pub fn from_price(price: u128) -> Self {
        Self { micros: U256::from(price).div_ceil(U256::from(PRICE_UNITS_PER_MICRO)) }
    }

    /// The worth of an amount whose whole token costs `token_price`, in 1e-8 dollars.
    #[doc(hidden)]
    pub fn of(amount: &Amount, token_price: u128) -> Self {
        let divisor = units_per_token(amount.decimals).saturating_mul(U256::from(PRICE_UNITS_PER_MICRO));
        Self { micros: amount.units.saturating_mul(U256::from(token_price)).div_ceil(divisor) }
    }

    /// Formats the amount with all six decimals, and without the dollar sign.
    pub fn plain(&self) -> String {
        format_decimal(self.micros, DOLLAR_DECIMALS)
    }
}

fn units_per_token(decimals: u8) -> U256 {
    U256::from(10).saturating_pow(U256::from(decimals))
}

impl Add for Dollars {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { micros: self.micros.saturating_add(other.micros) }
    }
}

impl fmt::Display for Dollars {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.micros.is_zero() {
            return f.write_str("$0");
        }
        let decimals = if self.micros >= U256::from(MICROS_PER_DOLLAR) { 2 } else { 4 };
        let last_digits = self.micros.div_ceil(units_per_token(DOLLAR_DECIMALS - decimals));
        let (whole, fraction) = last_digits.div_rem(units_per_token(decimals));
        write!(f, "${whole}.{:0width$}", fraction.saturating_to::<u64>(), width = usize::from(decimals))
    }
}

impl Serialize for Dollars {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.plain())
    }
}

impl<'de> Deserialize<'de> for Dollars {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let micros = parse_decimal(&text, DOLLAR_DECIMALS).map_err(serde::de::Error::custom)?;
        Ok(Self { micros })
    }
}

/// What transactions cost.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Gas {
    /// The part that is paid in ether.
    pub wei: U256,
    /// The part that the market's paymaster takes, in the smallest unit of its token.
    pub token_units: U256,
}

impl AddAssign for Gas {
    fn add_assign(&mut self, other: Self) {
        self.wei = self.wei.saturating_add(other.wei);
        self.token_units = self.token_units.saturating_add(other.token_units);
    }
}

/// The price at which gas in ether counts. It is displayed with its source.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct EtherPrice {
    /// The dollars for one ether.
    pub dollars: Dollars,
    /// Where the price comes from.
    pub source: EtherPriceSource,
}

/// Where the price of ether comes from. The first that a market has is taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum EtherPriceSource {
    /// The market's price feed.
    Feed,
    /// The market's paymaster, without its surcharge.
    Paymaster,
    /// Nobody. The price is the one that providers assume by default.
    Assumed,
}

impl EtherPrice {
    /// The dollars for one ether, and where that figure comes from.
    pub fn new(dollars: Dollars, source: EtherPriceSource) -> Self {
        Self { dollars, source }
    }

    /// The worth of an amount of ether, rounded up.
    pub fn worth_of(&self, wei: U256) -> Dollars {
        Dollars { micros: wei.saturating_mul(self.dollars.micros).div_ceil(units_per_token(ETHER_DECIMALS)) }
    }
}

impl fmt::Display for EtherPrice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let source = match self.source {
            EtherPriceSource::Feed => "by the market's feed",
            EtherPriceSource::Paymaster => "by the market's paymaster",
            EtherPriceSource::Assumed => "assumed, since the market has no feed",
        };
        write!(f, "{} an ether ({source})", self.dollars)
    }
}

/// All that turns an amount of one token into a [`WholePrice`]. It can be stored, so that a total needs no chain later.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Valuation {
    /// The price of a whole token, in 1e-8 dollars.
    pub token_price: u128,
    /// What the gas is worth.
    pub gas_dollars: Dollars,
    /// The price at which the gas was converted.
    pub ether_price: EtherPrice,
}

impl Valuation {
    /// The total of an amount of the token, and of the gas.
    pub fn whole_price(&self, amount: Amount) -> WholePrice {
        WholePrice {
            total_dollars: Dollars::of(&amount, self.token_price) + self.gas_dollars,
            token: amount.symbol.clone(),
            amount,
            gas_dollars: self.gas_dollars,
            ether_price: self.ether_price,
        }
    }
}

/// A total and its parts. It is displayed as `$4.02 (3.11 DUSD with fees, $0.9100 for gas)`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct WholePrice {
    /// The amount and the gas together.
    pub total_dollars: Dollars,
    /// What the market takes, with its fees.
    pub amount: Amount,
    /// The symbol of that amount's token.
    pub token: String,
    /// The gas of the account's own transactions, whether it is paid in ether or to a paymaster.
    pub gas_dollars: Dollars,
    /// The price at which gas in ether has counted.
    pub ether_price: EtherPrice,
}

impl fmt::Display for WholePrice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({} with fees, {} for gas)", self.total_dollars, self.amount, self.gas_dollars)
    }
}
