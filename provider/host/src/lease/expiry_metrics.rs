//! Metric of leases whose paid time ends soon; tenants get their own warnings.

use std::time::Duration;

use iono_lease_api::MoneyWarning;
use iono_primitives::LeaseState;
use iono_time::Timestamp;

use crate::market::lease::Lease;
use crate::market::lease_times::LeaseTimes as _;

/// Sets the gauges; `now` is the newest block's time.
pub fn report(leases: &[Lease], now: Timestamp) {
    for (hours, count) in count_ending(leases, now) {
        metrics::gauge!("iono_host_leases_ending", "hours" => hours.to_string()).set(count as f64);
    }
}

/// The number of leases with less paid time than each threshold; a lease counts for all thresholds above its time.
fn count_ending(leases: &[Lease], now: Timestamp) -> [(u32, usize); 3] {
    MoneyWarning::THRESHOLDS.map(|hours| {
        let soon = |lease: &&Lease| {
            let runs = matches!(lease.state(), LeaseState::Active | LeaseState::Paused);
            let end = lease.facts.as_ref().map_or(Timestamp::EPOCH, |facts| facts.words.end());
            runs && end.saturating_duration_since(now) < Duration::from_hours(hours.into())
        };
        (hours, leases.iter().filter(soon).count())
    })
}

#[cfg(test)]
mod tests {
    use alloy::primitives::B256;
    use iono_bindings::LeaseWords;
    use iono_primitives::{LeaseId, Resources};

    use super::*;
    use crate::market::lease::LeaseFacts;
    use crate::order::LeaseSpec;
    use crate::test_times::at;

    fn lease(state: LeaseState, end: u64) -> Lease {
        let words = LeaseWords { state: state as u8, end, settled_to: 1, ..LeaseWords::default() };
        let spec = LeaseSpec {
            resources: Resources::default(),
            groups: Vec::new(),
            manifest_hash: B256::ZERO,
            providers: Vec::new(),
        };
        let facts = LeaseFacts { words, spec, manifest_hash: B256::ZERO };
        Lease { facts: Some(facts), ..Lease::new(LeaseId(1), 0) }
    }

    #[test]
    fn a_lease_counts_below_each_threshold_that_it_passed() {
        let hour = 3_600;
        let leases = [
            lease(LeaseState::Active, 24 * hour),
            lease(LeaseState::Active, 24 * hour - 1),
            lease(LeaseState::Paused, 6 * hour - 1),
            lease(LeaseState::Active, hour - 1),
            // Ended, but not yet expired on chain.
            lease(LeaseState::Active, 0),
            lease(LeaseState::Pending, 60),
            lease(LeaseState::Closed, 60),
        ];
        assert_eq!(count_ending(&leases, at(0)), [(1, 2), (6, 3), (24, 4)]);
        assert_eq!(count_ending(&leases, at(2)), [(1, 2), (6, 3), (24, 5)]);
    }
}
