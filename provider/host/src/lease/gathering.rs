//! Gathers the downtime of announced maintenance: a pure function of a lease's snapshot.
//!
//! A pause and its end cost far more gas than a reboot's minutes of a small lease are worth. So such downtime waits for
//! the next pause that is needed anyway, or for one refund after the lease's end.
//!
//! The waiting seconds are called gathered. A refund after the end can come only from money that is not settled yet.
//! The contract leaves a lease's last seconds, the holdback, out of a settlement, so that limits how much may be
//! gathered.

use std::time::Duration;

use iono_primitives::LeaseState;

use super::next::{LeaseSnapshot, Timeouts};
use crate::market::lease::Downtime;

/// What decides whether a debt may wait.
#[derive(Debug, Clone, Copy)]
pub(super) struct GatheringTerms {
    /// Whether maintenance is announced for about this time.
    pub(super) is_maintenance: bool,
    /// Whether the rent of the owed and the gathered seconds is less than the gas of giving it back.
    pub(super) is_below_gas: bool,
    /// The last part of a lease, which cannot be settled and is therefore left for a refund.
    pub(super) holdback: Duration,
}

/// The count in which the debt that may wait is gathered, and all other debt is due.
pub(super) fn gather(now: &LeaseSnapshot, terms: GatheringTerms, timeouts: Timeouts) -> Downtime {
    let downtime = now.downtime;
    let debt = downtime.owed() + downtime.gathered;
    // Only half of the holdback is used. The other half is left for the downtime that is not gathered, and for a late
    // refund.
    let is_covered = debt <= terms.holdback / 2;
    let may_wait = terms.is_maintenance && terms.is_below_gas && is_covered;
    let needs_pause = downtime.owed() >= timeouts.min_debt();
    // The first passes after a reboot gather any sum, since they do not know the price of gas yet.
    let is_due = needs_pause || !terms.is_below_gas;
    match now.state {
        LeaseState::Active if may_wait => Downtime { gathered: debt, ..downtime.with_owed(Duration::ZERO) },
        LeaseState::Active if is_due => Downtime { gathered: Duration::ZERO, ..downtime.with_owed(debt) },
        LeaseState::Closed => {
            let deferred = downtime.deferred + downtime.gathered;
            Downtime { deferred, gathered: Duration::ZERO, ..downtime }
        }
        _ => downtime,
    }
}

#[cfg(test)]
mod tests {
    use alloy::primitives::B256;
    use iono_bindings::LeaseWords;
    use iono_primitives::{LeaseId, Resources};

    use super::*;
    use crate::lease::next::tests::{TIMEOUTS, running};
    use crate::lease::refund;
    use crate::market::lease::{Lease, LeaseFacts, Refund};
    use crate::order::LeaseSpec;
    use crate::test_times::{at, secs};

    const REBOOT: GatheringTerms =
        GatheringTerms { is_maintenance: true, is_below_gas: true, holdback: Duration::from_hours(1) };

    fn owing(owed_seconds: u64, gathered_seconds: u64) -> LeaseSnapshot {
        LeaseSnapshot {
            downtime: Downtime { owed_seconds, gathered: secs(gathered_seconds), ..Downtime::default() },
            ..running()
        }
    }

    #[test]
    fn only_small_debts_of_announced_maintenance_wait() {
        let unannounced = GatheringTerms { is_maintenance: false, ..REBOOT };
        for (case, now, terms, expected) in [
            ("a reboot", owing(120, 0), REBOOT, (0, 120)),
            ("another one", owing(120, 120), REBOOT, (0, 240)),
            ("worth the gas", owing(120, 120), GatheringTerms { is_below_gas: false, ..REBOOT }, (240, 0)),
            ("beyond half the holdback", owing(120, 1_700), REBOOT, (1_820, 0)),
            ("afterwards", owing(0, 240), unannounced, (0, 240)),
            (
                "found to be worth the gas",
                owing(0, 240),
                GatheringTerms { is_below_gas: false, ..REBOOT },
                (240, 0),
            ),
            ("a later outage", owing(60, 240), unannounced, (300, 0)),
        ] {
            let downtime = gather(&now, terms, TIMEOUTS);
            assert_eq!((downtime.owed_seconds, downtime.gathered.as_secs()), expected, "{case}");
        }
    }

    #[test]
    fn a_paused_lease_is_not_settled_while_something_is_gathered() {
        let words = LeaseWords { state: LeaseState::Paused.code(), ..LeaseWords::default() };
        let facts = LeaseFacts {
            words,
            spec: LeaseSpec {
                resources: Resources::default(),
                groups: Vec::new(),
                manifest_hash: B256::ZERO,
                providers: Vec::new(),
            },
            manifest_hash: B256::ZERO,
        };
        for (gathered_seconds, may_be_settled) in [(0, true), (240, false)] {
            let downtime = Downtime { gathered: secs(gathered_seconds), ..Downtime::default() };
            let lease = Lease { facts: Some(facts.clone()), downtime, ..Lease::new(LeaseId(1), 1) };
            assert_eq!(lease.may_be_settled(at(2_000)), may_be_settled);
        }
    }

    #[test]
    fn one_refund_after_the_end_gives_back_all_that_was_gathered() {
        let mut closed =
            LeaseSnapshot { state: LeaseState::Closed, paused_since: at(2_000), ..owing(0, 240) };
        closed.downtime = gather(&closed, REBOOT, TIMEOUTS);
        assert_eq!(
            refund::plan(&closed, at(0), TIMEOUTS).refund,
            Some(Refund { from: at(1_760), to: at(2_000) })
        );
    }
}
