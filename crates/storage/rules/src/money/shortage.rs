//! The fund or its daily limit can be too small for all channels. If they were served in turn, the last holders would
//! get nothing, so these rules share the money whatever the order.
//!
//! A channel's *debt* is what its payee has earned beyond the channel's limit. Its *reserve* is money for future rent.

use alloy_primitives::U256;
use iono_records::{FundState, PreciseAmount, TokenUnits};

use super::channels::{Reserve, reservable};

/// A lasting channel, and what its payee needs.
#[derive(Debug, Clone, Copy)]
pub struct Need {
    /// The channel's present limit.
    pub limit: TokenUnits,
    /// All that the payee has earned in the channel.
    pub earned: PreciseAmount,
    /// The money that the channel should have beyond what is earned.
    pub reserve: Reserve,
}

/// By how much each channel is raised. Debts come first, and then reserves. If money is short, each payee gets the same
/// fraction of what it lacks.
#[must_use]
pub fn raises(needs: &[Need], view: &FundState) -> Vec<TokenUnits> {
    let mut debts = Vec::new();
    let mut reserves = Vec::new();
    for need in needs {
        let debt = view.units(need.earned).saturating_sub(need.limit);
        let wanted = need.reserve.wanted_raise(need.earned, need.limit, view);
        debts.push(debt);
        reserves.push(wanted.saturating_sub(debt));
    }
    let budget = reservable(view);
    let for_debts = share(budget, &debts);
    let spent: TokenUnits = for_debts.iter().copied().sum();
    let for_reserves = share(budget - spent, &reserves);
    for_debts.into_iter().zip(for_reserves).map(|(debt, reserve)| debt + reserve).collect()
}

/// Gives each what it wants, or divides the whole `budget` in proportion to that.
#[must_use]
pub fn share(budget: TokenUnits, wanted: &[TokenUnits]) -> Vec<TokenUnits> {
    let mut still_wanted: TokenUnits = wanted.iter().copied().sum();
    let mut left = budget.min(still_wanted);
    let mut parts = Vec::new();
    for &amount in wanted {
        // Each part is taken from what is left, so that rounding down leaves nothing of the budget unused.
        let part = (left * amount).checked_div(still_wanted).unwrap_or(U256::ZERO);
        left -= part;
        still_wanted -= amount;
        parts.push(part);
    }
    parts
}

/// Whether it is the daily limit that bounds what the indexer can reserve today, and not the fund's money.
#[must_use]
pub fn is_bound_by_limit(view: &FundState) -> bool {
    reservable(view) < view.fund.free
}

#[cfg(test)]
mod tests;
