//! Decides which leases a provider offers to renew, and when it asks the chain about them.

use std::time::Duration;

use iono_host::market::lease::Lease;
use iono_primitives::LeaseState;
use iono_time::Timestamp;

/// Age beyond which a lease no longer counts as served. A workload, or a light node's connection, is noted
/// every ten seconds. After this long without a note it is down.
const MAX_NOTE_AGE: Duration = Duration::from_mins(1);
/// A lease is looked at again before this part of its remaining time has passed.
const LOOKS_IN_REMAINING_TIME: u64 = 4;
const MIN_PAUSE_SECONDS: u64 = 2;
const MAX_PAUSE_SECONDS: u64 = 512;

/// Whether the tenant gets what a renewal would pay for. `host_now` is this machine's time.
pub(super) fn is_served(lease: &Lease, is_on_light_node: bool, host_now: Timestamp) -> bool {
    if lease.state() != LeaseState::Active || lease.removed {
        return false;
    }
    let is_recent = |noted_at| host_now.saturating_duration_since(noted_at) <= MAX_NOTE_AGE;
    if is_on_light_node {
        return lease.downtime.counted_at().is_some_and(is_recent);
    }
    // A first start may take longer than a short period. If it never succeeds, its time limit closes the lease.
    let is_starting_or_running = lease.last_running().is_none_or(is_recent);
    !lease.downtime.is_down && is_starting_or_running
}

/// When to read the mark of a lease again. Times are by the chain's clock.
///
/// A tenant can set a mark at any time, so the looks get denser towards the lease's end. Their times are multiples of a
/// power of two, so that the looks at many leases coincide and share one request.
pub(super) fn next_look(now: Timestamp, lease_end: Timestamp) -> Timestamp {
    let longest_pause = lease_end.saturating_duration_since(now).as_secs() / LOOKS_IN_REMAINING_TIME;
    let pause = 1 << longest_pause.clamp(MIN_PAUSE_SECONDS, MAX_PAUSE_SECONDS).ilog2();
    Timestamp::from_secs((now.as_secs() + 1).next_multiple_of(pause))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use alloy::primitives::B256;
    use iono_bindings::LeaseWords;
    use iono_host::market::lease::{Downtime, LeaseFacts};
    use iono_host::order::LeaseSpec;
    use iono_primitives::{LeaseId, Resources};
    use iono_time::{DAY, HOUR, MINUTE};

    use super::*;
    use crate::test_times::at;

    const NOW: u64 = 1_800_000_007;

    fn lease(state: LeaseState, last_running: u64, downtime: Downtime) -> Lease {
        let words = LeaseWords { state: state as u8, ..LeaseWords::default() };
        let spec = LeaseSpec {
            resources: Resources::default(),
            groups: Vec::new(),
            manifest_hash: B256::ZERO,
            providers: Vec::new(),
        };
        let facts = LeaseFacts { words, spec, manifest_hash: B256::ZERO };
        Lease { facts: Some(facts), last_running, downtime, ..Lease::new(LeaseId(1), 0) }
    }

    fn looks(lease_end: u64) -> Vec<u64> {
        let all = std::iter::successors(Some(NOW), |now| Some(next_look(at(*now), at(lease_end)).as_secs()));
        all.take_while(|time| *time < lease_end).collect()
    }

    #[test]
    fn only_a_lease_that_is_served_is_renewed() {
        use LeaseState::{Active, Paused};
        let up = Downtime { counted_at: NOW - 10, ..Downtime::default() };
        let down = Downtime { is_down: true, ..up };
        let absent = Downtime { counted_at: NOW - HOUR, ..up };
        for (case, lease, is_on_light_node, expected) in [
            ("it runs", lease(Active, NOW - 10, up), false, true),
            ("its image is pulled", lease(Active, 0, up), false, true),
            ("its workload has ended", lease(Active, NOW - HOUR, up), false, false),
            ("the machine fails", lease(Active, NOW - 10, down), false, false),
            ("it is paused", lease(Paused, NOW - 10, up), false, false),
            ("its light node is connected", lease(Active, 0, up), true, true),
            ("its light node is away", lease(Active, 0, absent), true, false),
        ] {
            assert_eq!(is_served(&lease, is_on_light_node, at(NOW)), expected, "{case}");
        }
    }

    #[test]
    fn a_due_renewal_is_found_while_a_third_of_its_period_is_left() {
        for period in [MINUTE, HOUR, DAY, 7 * DAY] {
            let end = NOW + period;
            let found_at = looks(end).into_iter().find(|time| *time >= end - period / 2).unwrap();
            assert!(end - found_at >= period / 3, "{period}");
        }
    }

    #[test]
    fn a_thousand_leases_share_their_requests() {
        let ends = (0..1_000).map(|number| NOW + DAY / 2 + number * 41);
        let in_first_hour: BTreeSet<u64> = ends.flat_map(looks).filter(|time| *time < NOW + HOUR).collect();
        assert!(in_first_hour.len() <= 9, "{in_first_hour:?}");
    }
}
