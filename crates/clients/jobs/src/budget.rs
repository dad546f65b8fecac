//! How much time a job buys for its money: with an order, and with each extension of a lease.
//!
//! Amounts are in the token's smallest unit. A job reserves the most that a payment can cost before it sends it, so
//! what is spent and reserved together never exceeds the budget.
//!
//! A lease is kept paid ahead by two times. Its *reserve* is the time for which the job has to outlive its client, and
//! is no amount of money. The *step* is the rest of the ordered time. The lease is extended by half a step whenever
//! half a step is left beyond the reserve.

use std::time::Duration;

use iono_client::U256;

use crate::spec::MIN_PAID_SECONDS;
use crate::usual_rate::UsualRate;

/// By rounding, a bill may be this many of the token's smallest units higher than its seconds cost.
const ROUNDING_UNITS: U256 = U256::from_limbs([3, 0, 0, 0]);
/// A shorter extension is not worth its transaction.
const MIN_EXTENSION_SECONDS: u32 = 10;

/// The most that a job may spend and reserve, with fees but without the tenant's own gas.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Budget {
    /// `None` if the tenant has set no limit.
    pub(crate) limit: Option<U256>,
}

impl Budget {
    /// What is neither spent nor reserved.
    pub(crate) fn left(self, spent_or_reserved: U256) -> U256 {
        match self.limit {
            Some(limit) => limit.saturating_sub(spent_or_reserved),
            None => U256::MAX,
        }
    }
}

/// Time that is paid ahead, and the money that is reserved for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Prepayment {
    pub(crate) seconds: u32,
    pub(crate) max_cost: U256,
}

/// What an order costs at the job's highest rate.
#[derive(Debug, Clone, Copy)]
pub(crate) struct OrderPrice {
    /// What does not depend on the time: the market's fee for a match, and the provider's gas if it is known.
    pub(crate) fixed: U256,
    /// The time that the tenant wants each lease to be paid ahead.
    pub(crate) full_seconds: u32,
    /// The rent for `full_seconds`, with the payer's fee.
    pub(crate) full_rent: U256,
}

impl OrderPrice {
    /// Moves the provider's gas from `full_rent` to `fixed`. The `usual` rate, which is derived from providers' price
    /// lists, spreads that gas over the full time. A shorter order has to pay the same gas, so only the rest shrinks.
    pub(crate) fn with_gas_moved_to_fixed(self, usual: UsualRate) -> Self {
        if usual.gas.0 == 0 {
            return self;
        }
        let gas = self.full_rent * U256::from(usual.gas.0) / U256::from(usual.rent.0 + usual.gas.0);
        Self { fixed: self.fixed + gas + ROUNDING_UNITS, full_rent: self.full_rent - gas, ..self }
    }

    /// The most that an order for this time can cost.
    pub(crate) fn max_cost(&self, seconds: u32) -> U256 {
        if seconds == self.full_seconds {
            return self.fixed + self.full_rent;
        }
        // The quoted rent was rounded, and the rent for the shorter time will be.
        let rent = (self.full_rent + ROUNDING_UNITS) * U256::from(seconds) / U256::from(self.full_seconds);
        self.fixed + rent + ROUNDING_UNITS
    }

    /// The most that the shortest order can cost.
    pub(crate) fn shortest_order_cost(&self) -> U256 {
        self.max_cost(MIN_PAID_SECONDS)
    }

    /// What the first of `orders` orders pays ahead; `None` if the budget does not pay for the shortest order.
    ///
    /// The orders share the budget equally. If a share would not pay for the shortest order, fewer orders share it.
    pub(crate) fn prepayment(&self, budget_left: U256, orders: usize) -> Option<Prepayment> {
        let affordable_orders = budget_left.checked_div(self.shortest_order_cost()).unwrap_or(U256::MAX);
        let share = budget_left.checked_div(affordable_orders.min(U256::from(orders)))?;
        longest_within(share, MIN_PAID_SECONDS, self.full_seconds, |seconds| self.max_cost(seconds))
    }
}

/// When a lease is extended next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ExtensionDue {
    /// The lease does not run.
    Never,
    After(Duration),
    Now,
}

/// How far a lease is kept paid: for the reserve, and for a half to a whole step beyond it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PaidAhead {
    pub(crate) reserve_seconds: u32,
    pub(crate) step_seconds: u32,
}

impl PaidAhead {
    /// `seconds_left` is `None` if the lease does not run.
    pub(crate) fn extension_due(self, seconds_left: Option<u64>) -> ExtensionDue {
        let least = u64::from(self.reserve_seconds) + u64::from(self.step_seconds / 2);
        match seconds_left {
            None | Some(0) => ExtensionDue::Never,
            Some(left) if left > least => ExtensionDue::After(Duration::from_secs(left - least)),
            Some(_) => ExtensionDue::Now,
        }
    }

    /// The time that an extension should buy: half a step, plus the part of the reserve that the lease has used up
    /// while nobody extended it.
    pub(crate) fn wanted_seconds(self, seconds_left: u64) -> u32 {
        let used_reserve = u64::from(self.reserve_seconds).saturating_sub(seconds_left) as u32;
        used_reserve.saturating_add(self.step_seconds / 2)
    }
}

/// What an extension pays ahead: the wanted time, or as much as the lease's equal share of the budget buys. `None` if
/// that is too little. `rent` gives the lease's rent for a number of seconds.
pub(crate) fn extension(
    wanted_seconds: u32,
    budget_left: U256,
    open_rentals: usize,
    rent: impl Fn(u32) -> U256,
) -> Option<Prepayment> {
    let share = budget_left / U256::from(open_rentals);
    longest_within(share, MIN_EXTENSION_SECONDS, wanted_seconds, |seconds| rent(seconds) + ROUNDING_UNITS)
}

/// The longest time from `shortest` to `longest` seconds that costs at most `limit`, found by bisection.
fn longest_within(
    limit: U256,
    mut shortest: u32,
    mut longest: u32,
    max_cost: impl Fn(u32) -> U256,
) -> Option<Prepayment> {
    while shortest < longest {
        let middle = shortest + (longest - shortest).div_ceil(2);
        if max_cost(middle) <= limit {
            shortest = middle;
        } else {
            longest = middle - 1;
        }
    }
    let prepayment = Prepayment { seconds: shortest, max_cost: max_cost(shortest) };
    (prepayment.max_cost <= limit).then_some(prepayment)
}

#[cfg(test)]
mod tests;
