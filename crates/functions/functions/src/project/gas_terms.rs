//! What a new version offers for gas (SS-6). Amounts are in the smallest unit of its token, as nodes keep them.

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
    pub(super) native_token: Option<U256>,
    /// The default of `native_token` in the first format. Nodes of 0.3.0 read no feed, and may refuse less.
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
        // Nodes compare the cap with their own cost, so only the true price makes them stop at `max_gas_price`.
        let rate_of_cap = match self.native_token {
            Some(named) if !market.has_native_feed => named,
            _ => market.one_native_token,
        };
        GasTerms { rate, max_wei_per_gas: max_price(METERED_GAS_PRICE_MULTIPLE), rate_of_cap }
    }
}

#[cfg(test)]
mod tests;
