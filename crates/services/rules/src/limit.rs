//! The daily limit that a service needs to replace a lost replica.
//!
//! An order counts with its highest price until it is matched, on top of what the running replicas have locked. So a
//! limit can pay for the first orders, and for none after them.

use std::time::Duration;

use crate::budget::{LATE_PART, LIMIT_WINDOW, rent};

/// A provider spreads its gas over the first duration, and lowers its rate over the next two. In all, that comes to
/// less than this many times the gas.
const GAS_MULTIPLE_IN_A_DAY: u128 = 2;

/// What one replica is expected to cost, in the smallest unit of the spending key's token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReplicaCosts {
    /// What the replica's order reserves: the highest price for the whole duration, with both fees.
    pub order_reserve: u128,
    /// The fee for deciding the replica's order.
    pub match_fee: u128,
    /// The listed price of its resources for an hour.
    pub hourly_rent: u128,
    /// What a provider adds to a lease for its own gas.
    pub provider_gas: u128,
}

/// The smallest daily limits under which a service can replace one replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LimitNeeds {
    /// The limit that is needed while the replicas are new. Under a lower limit, none can ever be replaced.
    pub at_start: u128,
    /// The limit that is enough at any time, also when the extensions of a whole day count.
    pub at_any_time: u128,
}

impl LimitNeeds {
    /// The needs of a service with this least number of replicas, whose leases have this duration.
    #[must_use]
    pub fn of(costs: ReplicaCosts, min_replicas: u32, lease_time: Duration) -> Self {
        let with_replacement = |of_one_replica: u128| {
            let of_all =
                of_one_replica.saturating_add(costs.match_fee).saturating_mul(min_replicas.max(1).into());
            of_all.saturating_add(costs.order_reserve)
        };
        let first_lease = rent(costs.hourly_rent, lease_time).saturating_add(costs.provider_gas);
        // An order has to leave each running lease its next extension.
        let next_extension = first_lease.div_ceil(LATE_PART.into());
        let gas_in_a_day = costs.provider_gas.saturating_mul(GAS_MULTIPLE_IN_A_DAY);
        let whole_day =
            rent(costs.hourly_rent, LIMIT_WINDOW.saturating_add(lease_time)).saturating_add(gas_in_a_day);
        Self {
            at_start: with_replacement(first_lease.saturating_add(next_extension)),
            at_any_time: with_replacement(whole_day.saturating_add(next_extension)),
        }
    }
}
