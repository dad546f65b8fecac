//! What a new version offers for gas (SS-6).
//!
//! Nodes pay gas in the chain's native token, and are repaid in the function's token. So the terms have a *rate*, which
//! is the price of one native token, and a *cap* on the repayment for one call. A *metered* version, one in format 2 on
//! a market with a `GasMeter`, follows the present gas price and, if there is one, the feed of the native token.
//!
//! Amounts are in the smallest unit of the function's token. They are what a node keeps after the market's share.

use alloy::primitives::U256;
use iono_function_protocol::gas::GasMarket;

/// A version's own price of the native token is this multiple of the present one, which may rise.
const NATIVE_PRICE_MULTIPLE: u64 = 2;
/// The default of `max_gas_price` is this multiple of the present gas price, if each request reserves the whole cap.
const RESERVED_GAS_PRICE_MULTIPLE: u128 = 2;
/// The default of `max_gas_price` is this multiple of the present gas price in a metered version, whose requests
/// reserve only what the gas price of their block needs.
const METERED_GAS_PRICE_MULTIPLE: u128 = 20;

/// What `function.yaml` says about gas.
#[derive(Debug, Clone, Copy)]
pub(super) struct GasSettings {
    pub(super) is_first_format: bool,
    /// The owner's price of one native token, from `prices.native`.
    pub(super) native_token: Option<U256>,
    /// The default of `native_token` in release 0.3.0, below which the default of format 1 never falls. Nodes of that
    /// release read no feed, and may refuse a lower price.
    pub(super) released_native_token: U256,
    pub(super) max_wei_per_gas: Option<u128>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct GasTerms {
    /// What is repaid for a native token, unless the contract goes by a feed.
    pub(super) rate: U256,
    pub(super) max_wei_per_gas: u128,
    /// The price of a native token at which `max_wei_per_gas` becomes the cap.
    pub(super) rate_of_cap: U256,
}

impl GasSettings {
    pub(super) fn terms(&self, market: &GasMarket) -> GasTerms {
        let min_default = if self.is_first_format { self.released_native_token } else { U256::ZERO };
        let default_rate = (market.one_native_token * U256::from(NATIVE_PRICE_MULTIPLE)).max(min_default);
        let rate = self.native_token.unwrap_or(default_rate);
        let max_price = |multiple: u128| self.max_wei_per_gas.unwrap_or(market.wei_per_gas * multiple);
        if self.is_first_format || !market.has_meter {
            return GasTerms {
                rate,
                max_wei_per_gas: max_price(RESERVED_GAS_PRICE_MULTIPLE),
                rate_of_cap: rate,
            };
        }
        // A node sends a report only while its true cost is within the cap. So the cap has to be computed from the true
        // price of the native token, without room, for nodes to stop exactly at `max_gas_price`.
        let rate_of_cap = match self.native_token {
            Some(named) if !market.has_native_feed => named,
            _ => market.one_native_token,
        };
        GasTerms { rate, max_wei_per_gas: max_price(METERED_GAS_PRICE_MULTIPLE), rate_of_cap }
    }
}

#[cfg(test)]
mod tests;
