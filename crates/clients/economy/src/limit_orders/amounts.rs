//! The amounts of a limit order and of a fill, in the tokens' smallest units. No I/O.

#[cfg(test)]
mod tests;

use alloy::primitives::U256;

use crate::economy::WEI_PER_SPON;
use crate::exchange::Side;

/// What the maker of an order gives, and what it gets for all of that.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct OrderAmounts {
    pub(super) sell: u128,
    pub(super) buy: u128,
}

impl OrderAmounts {
    /// The amounts of an order for `spon` wei at a price for one whole SPON. The dollars are rounded so that the maker
    /// never gets a worse price. Returns `None` if the order would sell nothing, or is too large for the contract.
    pub(super) fn at_price(side: Side, spon: U256, price: U256) -> Option<Self> {
        let worth = spon.saturating_mul(price);
        match side {
            Side::Buy => Self::checked(worth / U256::from(WEI_PER_SPON), spon),
            Side::Sell => Self::checked(spon, worth.div_ceil(U256::from(WEI_PER_SPON))),
        }
    }

    /// What a taker pays for a part of what the order sells. It is rounded up, as in the contract.
    pub(super) fn price_of(self, taken: U256) -> U256 {
        (taken * U256::from(self.buy)).div_ceil(U256::from(self.sell))
    }

    fn checked(sell: U256, buy: U256) -> Option<Self> {
        if sell.is_zero() {
            return None;
        }
        Some(Self { sell: sell.try_into().ok()?, buy: buy.try_into().ok()? })
    }
}
