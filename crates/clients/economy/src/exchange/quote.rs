//! What a market order should get from the pool. Amounts are in the tokens' smallest units. No I/O.

#[cfg(test)]
mod tests;

use alloy::primitives::U256;

/// The whole of an amount, in basis points.
const WHOLE_BP: u64 = 10_000;

/// What the pool holds of the two tokens of a swap.
#[derive(Debug, Clone, Copy)]
pub(super) struct Reserves {
    /// The token that the account pays.
    pub(super) paid: U256,
    /// The token that the account receives.
    pub(super) received: U256,
}

/// What a swap should receive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Quote {
    /// The amount at the pool's present price, without the pool's fee and the swap's own effect on the price.
    pub(super) at_price: U256,
    /// The amount below which the swap is refused. It is at least one, so that nobody pays for nothing.
    pub(super) least: U256,
}

/// Quotes a swap that may lose `slippage_bp` against the pool's price. Returns `None` if the pool is empty.
pub(super) fn quote(paid: U256, reserves: Reserves, slippage_bp: u16) -> Option<Quote> {
    let at_price = (paid * reserves.received).checked_div(reserves.paid)?;
    let kept_bp = WHOLE_BP.saturating_sub(slippage_bp.into());
    let least = at_price * U256::from(kept_bp) / U256::from(WHOLE_BP);
    Some(Quote { at_price, least: least.max(U256::ONE) })
}
