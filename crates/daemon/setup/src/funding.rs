//! Decides what a setup needs in ether and tokens, and which account lacks how much.

#[cfg(test)]
mod tests;

use alloy::primitives::U256;
use iono_chain::GasUse;
use iono_reader::amount::Amount;
use iono_reader::token::Token;

/// The gas that is budgeted for each transaction. The dearest ones, the registrations, take about half of it.
pub(crate) const TRANSACTION_GAS: GasUse = GasUse { transactions: 1, gas: 400_000, new_slots: 30 };
/// A hot key is filled to this multiple of the balance below which its daemon warns.
const HOT_KEY_MULTIPLE: u64 = 2;
/// Amounts of ether are rounded up to 0.001, so that they are easy to type.
const ROUNDING_WEI: u64 = 10_u64.pow(15);

/// What the steps that are still missing cost the owner.
#[derive(Debug, Clone, Default)]
pub struct Costs {
    /// The number of transactions that the owner still has to send.
    pub transactions: u64,
    /// The tokens that those steps take from the owner, if any.
    pub payment: Option<Payment>,
}

/// Tokens that the owner has to hold.
#[derive(Debug, Clone)]
pub struct Payment {
    /// The token.
    pub token: Token,
    /// The amount in the token's smallest unit.
    pub units: U256,
    /// What the tokens are for, such as `the stake`.
    pub purpose: &'static str,
}

pub(crate) fn ether(wei: U256) -> Amount {
    Amount { units: wei, decimals: 18, symbol: "ether".to_owned() }
}

/// The wei that a hot key has to get. `low_balance_wei` is the balance below which its daemon warns. A key that has at
/// least that gets nothing, so a second run of the setup sends nothing.
pub(crate) fn hot_key_top_up(balance_wei: U256, low_balance_wei: U256) -> U256 {
    if balance_wei >= low_balance_wei {
        return U256::ZERO;
    }
    round_up(low_balance_wei * U256::from(HOT_KEY_MULTIPLE) - balance_wei)
}

/// The wei that the owner has to hold for its transactions and for the hot key.
pub(crate) fn owner_needs(transactions: u64, wei_per_transaction: U256, top_up_wei: U256) -> U256 {
    let transactions = transactions + u64::from(!top_up_wei.is_zero());
    wei_per_transaction.saturating_mul(U256::from(transactions)).saturating_add(top_up_wei)
}

pub(crate) fn round_up(wei: U256) -> U256 {
    let step = U256::from(ROUNDING_WEI);
    wei.div_ceil(step) * step
}
