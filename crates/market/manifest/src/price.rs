//! The highest price that a tenant pays, as a rate per second in one token.
//!
//! Prices in ICL, this network's own format of `deploy.yaml`, are whole tokens per hour and replica. Prices in files
//! for the Akash network are millionths of a token per block and replica, with six seconds for a block: `amount ÷ 10^6
//! ÷ 6` tokens per second. Both are rounded up, so that the result is never below the price in the file.

use alloy_primitives::U256;
use iono_primitives::Rate;
use serde::{Deserialize, Serialize};

use crate::yaml::Position;

/// What an ICL price without a token is in. The order converts dollars to the token that pays.
pub(crate) const DEFAULT_DENOMINATION: &str = "USD";
/// Seconds that an Akash block is assumed to take.
const AKASH_BLOCK: u64 = 6;
/// Tokens that files may write with or without the `u` for millionths, in any letter case.
const KNOWN_TOKENS: [&str; 8] = ["SPON", "USDC", "USDT", "USD", "DAI", "CST", "AKT", "ACT"];
/// Names of USDC on Akash's mainnet and on two of its test networks.
const USDC_ON_AKASH: [&str; 3] = [
    "ibc/170C677610AC31DF0904FFE09CD3B5C657492170E7E52372E48756B71E56F2F1",
    "ibc/12C6A0C374171B595A0A9E18B83FA09D295FB1F2D8C6DAA3AC28683471752D84",
    "ibc/028CD1864059EEFB48A6048376165318E3E82C234390AE5A6D7B22001725B06E",
];

/// The highest price of a whole deployment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Price {
    /// Symbol of the token in the file, without the `u` for millionths: `SPON`, `USDC`, `AKT`, `ACT`. The last two
    /// exist on Akash only, so the tenant has to choose another token to pay with. It is `USD` if the file names none.
    pub denomination: String,
    /// Rate for all services and replicas together, in 1e-18 tokens per second.
    pub rate: Rate,
    /// Explains to the tenant how the prices were converted; empty if they were not.
    pub conversion: String,
}

/// Price of one replica of one compute profile.
#[derive(Debug, Clone)]
pub(crate) struct ReplicaPrice {
    pub(crate) denomination: String,
    pub(crate) rate: Rate,
    pub(crate) conversion: String,
    pub(crate) position: Position,
}

/// Why a price is invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PriceError {
    /// The token's name is not a symbol.
    Token,
    TooHigh,
}

impl ReplicaPrice {
    /// An ICL price: whole tokens per hour, also where the token is written with a `u` (`uSPON`).
    pub(crate) fn hourly(token: &str, rate: Rate) -> Result<Self, PriceError> {
        let denomination = match known_symbol(token) {
            Some(symbol) => symbol.to_owned(),
            None => parse_symbol(match token.strip_prefix('u') {
                Some(rest) if rest.starts_with(|c: char| c.is_ascii_uppercase()) => rest,
                _ => token,
            })?,
        };
        Ok(Self { denomination, rate, conversion: String::new(), position: Position::START })
    }

    /// An Akash price: `amount` millionths of a token per block, with `amount` in units of 1e-18.
    pub(crate) fn per_block(denom: &str, text: &str, amount: U256) -> Result<Self, PriceError> {
        let denomination = match known_symbol(denom) {
            Some(symbol) => symbol.to_owned(),
            None => parse_symbol(denom.strip_prefix('u').unwrap_or(denom))?,
        };
        let rate = amount.div_ceil(U256::from(1_000_000 * AKASH_BLOCK));
        let rate = u128::try_from(rate)
            .map(Rate)
            .ok()
            .filter(|rate| *rate <= Rate::MAX)
            .ok_or(PriceError::TooHigh)?;
        let hourly = rate.hourly();
        let unit = format!("u{}", denomination.to_ascii_lowercase());
        let conversion =
            format!("{text} {unit} per block of {AKASH_BLOCK} s = {hourly} {denomination} per hour");
        Ok(Self { denomination, rate, conversion, position: Position::START })
    }
}

/// The symbol of a token with several spellings: `USDC`, `usdc`, `uusdc`, `uUSDC` and its name on Akash.
fn known_symbol(text: &str) -> Option<&'static str> {
    if USDC_ON_AKASH.iter().any(|name| name.eq_ignore_ascii_case(text)) {
        return Some("USDC");
    }
    let find = |text: &str| KNOWN_TOKENS.into_iter().find(|symbol| symbol.eq_ignore_ascii_case(text));
    find(text).or_else(|| find(text.strip_prefix(['u', 'U'])?))
}

fn parse_symbol(text: &str) -> Result<String, PriceError> {
    // Bridged tokens have a dot in their symbol, as `USDC.e` does.
    let is_plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'.');
    let good = !text.is_empty() && text.len() <= 11 && is_plain;
    if good { Ok(text.to_ascii_uppercase()) } else { Err(PriceError::Token) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn per_block(denom: &str) -> Result<String, PriceError> {
        let amount = U256::from(10_000) * U256::from(10).pow(U256::from(18));
        ReplicaPrice::per_block(denom, "10000", amount).map(|price| price.denomination)
    }

    fn hourly(token: &str) -> Result<String, PriceError> {
        ReplicaPrice::hourly(token, Rate(1)).map(|price| price.denomination)
    }

    #[test]
    fn akash_blocks_become_hours() {
        let price =
            ReplicaPrice::per_block("uact", "10000", U256::from(10_000) * U256::from(10).pow(U256::from(18)))
                .unwrap();
        assert_eq!(price.denomination, "ACT");
        assert_eq!(price.rate.hourly(), "6");
        assert_eq!(price.conversion, "10000 uact per block of 6 s = 6 ACT per hour");
    }

    #[test]
    fn tokens_have_symbols() {
        assert_eq!(hourly("uSPON").unwrap(), "SPON");
        assert_eq!(hourly("uspon").unwrap(), "SPON");
        assert_eq!(hourly("UNI").unwrap(), "UNI");
        assert_eq!(hourly("uni").unwrap(), "UNI");
        assert_eq!(hourly("testusd").unwrap(), "TESTUSD");
        assert_eq!(hourly("USDC.e").unwrap(), "USDC.E");
        assert_eq!(hourly("uLINK").unwrap(), "LINK");
        assert_eq!(hourly("ibc/170C").unwrap_err(), PriceError::Token);
        assert_eq!(per_block("akt").unwrap(), "AKT");
        assert_eq!(per_block("uatom").unwrap(), "ATOM");
        assert_eq!(per_block("TestUsd").unwrap(), "TESTUSD");
        assert_eq!(per_block("ibc/170C").unwrap_err(), PriceError::Token);
    }

    #[test]
    fn a_dollar_coin_is_itself_in_every_spelling() {
        for spelling in ["USDC", "usdc", "Usdc", "uusdc", "uUSDC", "UUSDC"].into_iter().chain(USDC_ON_AKASH) {
            assert_eq!(per_block(spelling).unwrap(), "USDC", "{spelling}");
            assert_eq!(hourly(spelling).unwrap(), "USDC", "{spelling}");
            assert_eq!(hourly(&spelling.to_ascii_lowercase()).unwrap(), "USDC", "{spelling}");
        }
        assert_eq!((per_block("usdt").unwrap(), hourly("uusdt").unwrap()), ("USDT".into(), "USDT".into()));
    }
}
