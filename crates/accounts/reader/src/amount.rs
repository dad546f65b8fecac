//! Amounts and prices that know their token.

use std::fmt;

use alloy::primitives::U256;
use iono_primitives::Rate;
use iono_primitives::money::format_decimal;
use schemars::JsonSchema;
use serde::Serialize;

/// Decimals of a whole ether, whose smallest unit is the wei.
pub const ETHER_DECIMALS: u8 = 18;

/// An exact amount of a token. It is displayed as `12.5 DUSD`, and is `"12.5"` in JSON.
#[derive(Debug, Clone, PartialEq, Eq, JsonSchema)]
#[schemars(with = "String")]
pub struct Amount {
    /// The amount in the token's smallest unit.
    pub units: U256,
    /// Decimals of a whole token.
    pub decimals: u8,
    /// The token's symbol.
    pub symbol: String,
}

impl Amount {
    /// An amount of ether.
    pub fn ether(wei: U256) -> Self {
        Self { units: wei, decimals: ETHER_DECIMALS, symbol: "ether".to_owned() }
    }

    /// Formats the amount in whole tokens, without the symbol.
    pub fn plain(&self) -> String {
        format_decimal(self.units, self.decimals)
    }
}

impl fmt::Display for Amount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.plain(), self.symbol)
    }
}

impl Serialize for Amount {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> std::result::Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.plain())
    }
}

/// How much to take out of a balance or a stake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AmountOrAll<'a> {
    /// Everything that is there when the call reads the balance.
    All,
    /// An amount in whole tokens, such as `12.5`. The call parses it, since only it knows the token's decimals.
    Exact(&'a str),
}

impl<'a> From<&'a str> for AmountOrAll<'a> {
    /// Decodes what a user has typed: `all`, or an amount in whole tokens.
    fn from(text: &'a str) -> Self {
        if text == "all" { Self::All } else { Self::Exact(text) }
    }
}

/// A price for time. It is displayed as `0.5 DUSD/h`, and is `"0.5"` in JSON.
#[derive(Debug, Clone, PartialEq, Eq, JsonSchema)]
#[schemars(with = "String")]
pub struct HourlyRate {
    /// The price as the contracts store it.
    pub rate: Rate,
    /// The token's symbol.
    pub symbol: String,
}

impl fmt::Display for HourlyRate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}/h", self.rate.hourly(), self.symbol)
    }
}

impl Serialize for HourlyRate {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> std::result::Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.rate.hourly())
    }
}
