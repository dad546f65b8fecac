//! The step that follows from each state, and what holds for all of them.

use proptest::prelude::*;

use super::*;
use crate::test_times::{at, secs};

pub(crate) const TIMEOUTS: Timeouts = Timeouts {
    manifest: Duration::from_secs(3_600),
    image: Duration::from_secs(1_800),
    pause: Duration::from_secs(60),
    doubtful: Duration::from_secs(1_800),
    recovery: Duration::from_secs(600),
    backdating: Duration::from_secs(10_000),
};

pub(crate) fn running() -> LeaseSnapshot {
    LeaseSnapshot {
        state: LeaseState::Active,
        start: at(1_000),
        end: at(100_000),
        settled_to: at(1_500),
        paused_by_arbiter: false,
        chain_now: at(2_000),
        host_now: at(2_000),
        clock_offset: Duration::ZERO,
        manifest: ManifestState::Current,
        is_routed: true,
        last_upload_at: at(0),
        records_since: at(10),
        has_run: true,
        workload: Some(WorkloadState::Ready),
        has_completed: false,
        was_killed: false,
        paused_since: at(0),
        failing: None,
        unbilled: secs(0),
        closes_without_penalty: true,
        has_processes: true,
        host_is_down: false,
        is_held: false,
        downtime: Downtime::default(),
    }
}

/// A lease of which nothing has run for 100 seconds.
pub(crate) fn failing(cause: FailureCause) -> LeaseSnapshot {
    let failing = Some(Failing { since: at(1_900), cause });
    LeaseSnapshot { workload: Some(WorkloadState::Unready), has_processes: false, failing, ..running() }
}

#[test]
fn a_workload_that_has_ended_is_neither_restarted_nor_blamed() {
    let ended = LeaseSnapshot { has_completed: true, ..failing(FailureCause::Crashing) };
    assert_eq!(next(&LeaseSnapshot { host_is_down: true, ..ended }), Step::Idle);
    assert_eq!(next(&ended), Step::Complete);
    assert_eq!(next(&LeaseSnapshot { was_killed: true, ..ended }), Step::Idle);
    let paused = LeaseSnapshot { state: LeaseState::Paused, ..ended };
    assert_eq!(next(&paused), Step::Complete);
    assert_eq!(next(&LeaseSnapshot { paused_by_arbiter: true, ..paused }), Step::Idle);
}

#[test]
fn a_healthy_lease_needs_no_step_and_a_broken_one_is_repaired() {
    assert_eq!(next(&running()), Step::Idle);
    for workload in [WorkloadState::Nothing, WorkloadState::Different, WorkloadState::Unready] {
        assert_eq!(next(&LeaseSnapshot { workload: Some(workload), ..running() }), Step::Apply);
    }
}

#[test]
fn a_pending_lease_is_confirmed_while_there_is_time() {
    let pending = LeaseSnapshot {
        state: LeaseState::Pending,
        start: at(0),
        end: at(2_010),
        settled_to: at(0),
        ..running()
    };
    assert_eq!(next(&pending), Step::Confirm);
    assert_eq!(next(&LeaseSnapshot { chain_now: at(2_010), ..pending.clone() }), Step::Confirm);
    assert_eq!(next(&LeaseSnapshot { chain_now: at(2_011), ..pending }), Step::Expire { remove: true });
}

#[test]
fn a_workload_ends_only_when_both_clocks_have_passed_the_end() {
    let over = LeaseSnapshot { end: at(2_000), ..running() };
    assert_eq!(next(&over), Step::Expire { remove: true });
    assert_eq!(next(&LeaseSnapshot { host_now: at(1_999), ..over.clone() }), Step::Expire { remove: false });
    assert_eq!(next(&LeaseSnapshot { chain_now: at(1_999), ..over }), Step::Idle);
}

#[test]
fn a_doubtful_pause_ends_well_before_the_markets_longest() {
    assert_eq!(Timeouts::new(&Leases::default(), Some(604_800)).doubtful.as_secs(), 1_800);
    assert_eq!(Timeouts::new(&Leases::default(), Some(1_800)).doubtful.as_secs(), 900);
}

pub(crate) fn anything() -> impl Strategy<Value = LeaseSnapshot> {
    let state = prop_oneof![
        Just(LeaseState::None),
        Just(LeaseState::Pending),
        Just(LeaseState::Active),
        Just(LeaseState::Paused),
        Just(LeaseState::Closed)
    ];
    let manifest = prop_oneof![
        Just(ManifestState::Current),
        Just(ManifestState::Outdated),
        Just(ManifestState::Missing),
        Just(ManifestState::Unknown)
    ];
    let workload = prop_oneof![
        Just(None),
        Just(Some(WorkloadState::Nothing)),
        Just(Some(WorkloadState::Different)),
        Just(Some(WorkloadState::Ready)),
        Just(Some(WorkloadState::Unready))
    ];
    let failure = prop_oneof![
        Just(FailureCause::Image),
        Just(FailureCause::Crashing),
        Just(FailureCause::Refused),
        Just(FailureCause::Machine)
    ];
    let time = (0u64..20_000).prop_map(at);
    (
        (state, manifest, workload, proptest::option::of((time.clone(), failure))),
        (time.clone(), time.clone(), time.clone(), time.clone(), time.clone(), time, 0u64..20_000),
    )
        .prop_map(
            |(
                (state, manifest, workload, failing),
                (start, end, settled_to, chain_now, host_now, records_since, owed_seconds),
            )| {
                LeaseSnapshot {
                    has_completed: false,
                    state,
                    end,
                    start,
                    settled_to,
                    is_routed: true,
                    paused_by_arbiter: false,
                    chain_now,
                    host_now,
                    manifest,
                    records_since,
                    downtime: Downtime { owed_seconds, ..Downtime::default() },
                    workload,
                    failing: failing.map(|(since, cause)| Failing { since, cause }),
                    ..running()
                }
            },
        )
}

proptest! {
    #[test]
    fn a_workload_is_only_removed_when_its_lease_ended(now in anything()) {
        match next(&now) {
            Step::Remove => prop_assert_eq!(now.state, LeaseState::Closed),
            Step::Expire { remove } => {
                prop_assert!(now.chain_now >= now.end);
                prop_assert!(!remove || now.state == LeaseState::Pending || now.host_now >= now.end);
            }
            _ => {}
        }
    }

    #[test]
    fn an_unobserved_workload_is_not_removed(now in anything()) {
        prop_assert_ne!(next(&LeaseSnapshot { workload: None, ..now }), Step::Remove);
    }
}

#[test]
fn a_held_lease_is_billed_is_not_started_and_ends_on_time() {
    use crate::lease::billing_decision::{BillingDecision, verdict};

    let held = LeaseSnapshot {
        is_held: true,
        workload: Some(WorkloadState::Unready),
        has_processes: false,
        ..running()
    };
    assert_eq!(next(&held), Step::Idle);
    assert_eq!(verdict(&held), BillingDecision::Billed);
    assert_eq!(next(&LeaseSnapshot { is_held: false, ..held.clone() }), Step::Apply);
    assert_eq!(
        next(&LeaseSnapshot { chain_now: held.end, host_now: held.end, ..held }),
        Step::Expire { remove: true }
    );
}
