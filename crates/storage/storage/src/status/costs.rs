//! Works out what a vault costs, and how long its money lasts.

use alloy::primitives::U256;
use iono_storage_api::Fee;

const DAYS_PER_MONTH: u64 = 30;

/// What a holder or the indexer has been promised, in the token's smallest units.
#[derive(Debug, Clone, Copy)]
pub(super) struct Promise {
    /// The total of its highest voucher.
    pub(super) signed: U256,
    /// What its channel has paid out of that.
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

/// The indexer's fee for 30 days: its share of the holders' rent, and a fixed sum. `cent` is in the unit of the rent.
pub(super) fn monthly_fee(fee: Fee, monthly_rent: U256, cent: U256) -> U256 {
    let share = monthly_rent / U256::from(100) * U256::from(fee.percent);
    let fixed = cent * U256::from(fee.monthly_cents);
    share + fixed
}

/// The whole days for which money pays a cost. It is `None` if nothing costs anything.
pub(super) fn days_left(money: U256, monthly_cost: U256) -> Option<u64> {
    let days = (money * U256::from(DAYS_PER_MONTH)).checked_div(monthly_cost)?;
    Some(days.saturating_to())
}

#[cfg(test)]
mod tests;
