//! A hosted service pays for its replicas and for its *host*, the lease that runs its controller, with one spending
//! key. If the replicas used up the key's daily limit, the host could not be renewed, and the controller would end.
//! This module computes the part of the limit that the replicas have to leave to the host.

use iono_client::U256;
use iono_time::HOUR;

/// The longest time for which an amount counts against the daily limit. The contract sums by whole hours: the present
/// one and the 24 before it.
const COUNTED_SECONDS: u64 = 25 * HOUR;
/// What the contract adds to the price of a renewal to allow for rounding, in the token's smallest unit. It is the
/// contract's `MAX_ROUNDING`.
const ROUNDING_UNITS: u64 = 3;

/// What the controller has to leave of the daily limit and of the balance, so that no renewal of the host fails.
///
/// It pays for all renewals within [`COUNTED_SECONDS`]. That is enough, because after this time what the replicas have
/// spent until now no longer counts against the limit.
pub(crate) fn reserve(period_cost: U256, period_seconds: u32) -> U256 {
    (period_cost + U256::from(ROUNDING_UNITS)) * U256::from(renewals_a_day(period_seconds))
}

/// The most renewals that can count against the limit at the same time. Two of them may be only half a period apart,
/// since each is possible from half a period before the lease's end.
fn renewals_a_day(period_seconds: u32) -> u64 {
    let period = u64::from(period_seconds.max(1));
    (COUNTED_SECONDS + period / 2) / period + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reserve_pays_for_every_renewal_that_can_fall_into_one_day() {
        for (period_hours, renewals) in [(1, 26), (12, 3), (24, 2), (50, 2), (51, 1), (72, 1)] {
            let reserve = reserve(U256::from(997), period_hours * 3_600);
            assert_eq!(reserve, U256::from(1_000 * renewals), "{period_hours} hours");
        }
    }
}
