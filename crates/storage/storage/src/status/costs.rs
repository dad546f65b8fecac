//! Works out what a vault costs, and how long its money lasts.

use alloy_primitives::U256;
use iono_storage_api::{Fee, PreciseAmount};

const DAYS_PER_MONTH: u64 = 30;

/// What a holder or the indexer has been promised, in the token's smallest units.
#[derive(Debug, Clone, Copy)]
pub(super) struct Promise {
    /// The total of the payee's highest voucher.
    pub(super) signed: U256,
    /// The part of `signed` that the payee's channel has paid out.
    pub(super) redeemed: U256,
}

/// The part of a fund's balance that no voucher has promised.
pub(super) fn money_left(balance: U256, promises: &[Promise]) -> U256 {
    let mut left = balance;
    for promise in promises {
        let outstanding = promise.signed.saturating_sub(promise.redeemed);
        left = left.saturating_sub(outstanding);
    }
    left
}

/// The indexer's fee for 30 days: its share of the holders' rent, and a fixed sum. `cent` is worth one cent.
pub(super) fn monthly_fee(fee: Fee, monthly_rent: PreciseAmount, cent: PreciseAmount) -> PreciseAmount {
    let share = monthly_rent / 100 * u64::from(fee.percent);
    let fixed = cent * u64::from(fee.monthly_cents);
    share + fixed
}

/// The whole days for which money pays a cost. It is `None` if nothing costs anything.
pub(super) fn days_left(money: PreciseAmount, monthly_cost: PreciseAmount) -> Option<u64> {
    money.lasts(DAYS_PER_MONTH, monthly_cost)
}

#[cfg(test)]
mod tests;
