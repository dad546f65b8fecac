//! The step that follows from each state, and what holds for all of them.

use proptest::prelude::*;

use super::*;

const TIMEOUTS: Timeouts = Timeouts {
    manifest: Duration::from_secs(3_600),
    image: Duration::from_secs(1_800),
    pause: Duration::from_secs(60),
};

fn running() -> LeaseSnapshot {
    LeaseSnapshot {
        state: LeaseState::Active,
        start: 1_000,
        end: 100_000,
        settled_to: 1_500,
        paused_by_arbiter: false,
        chain_now: 2_000,
        host_now: 2_000,
        manifest: ManifestState::Current,
        is_routed: true,
        records_since: 10,
        last_running: 1_999,
        workload: Some(WorkloadState::Ready),
        has_completed: false,
        failing: None,
    }
}

#[test]
fn a_workload_that_has_ended_is_neither_restarted_nor_blamed() {
    let (workload, failing) = (Some(WorkloadState::Unready), Some((1, FailureCause::Crashing)));
    let ended = LeaseSnapshot { has_completed: true, workload, failing, ..running() };
    assert_eq!(next(&ended, TIMEOUTS), Step::Complete);
    let paused = LeaseSnapshot { state: LeaseState::Paused, ..ended };
    assert_eq!(next(&paused, TIMEOUTS), Step::Complete);
    assert_eq!(next(&LeaseSnapshot { paused_by_arbiter: true, ..paused }, TIMEOUTS), Step::Idle);
}

#[test]
fn a_healthy_lease_needs_no_step_and_a_broken_one_is_repaired() {
    assert_eq!(next(&running(), TIMEOUTS), Step::Idle);
    for workload in [WorkloadState::Nothing, WorkloadState::Different, WorkloadState::Unready] {
        assert_eq!(next(&LeaseSnapshot { workload: Some(workload), ..running() }, TIMEOUTS), Step::Apply);
    }
}

#[test]
fn a_pending_lease_is_confirmed_while_there_is_time() {
    let pending =
        LeaseSnapshot { state: LeaseState::Pending, start: 0, end: 2_010, settled_to: 0, ..running() };
    assert_eq!(next(&pending, TIMEOUTS), Step::OnChain(LeaseAction::Confirm));
    assert_eq!(
        next(&LeaseSnapshot { chain_now: 2_010, ..pending.clone() }, TIMEOUTS),
        Step::OnChain(LeaseAction::Confirm)
    );
    assert_eq!(next(&LeaseSnapshot { chain_now: 2_011, ..pending }, TIMEOUTS), Step::Expire { remove: true });
}

#[test]
fn a_workload_ends_only_when_both_clocks_have_passed_the_end() {
    let over = LeaseSnapshot { end: 2_000, ..running() };
    assert_eq!(next(&over, TIMEOUTS), Step::Expire { remove: true });
    assert_eq!(
        next(&LeaseSnapshot { host_now: 1_999, ..over.clone() }, TIMEOUTS),
        Step::Expire { remove: false }
    );
    assert_eq!(next(&LeaseSnapshot { chain_now: 1_999, ..over }, TIMEOUTS), Step::Idle);
}

#[test]
fn a_manifest_that_was_never_sent_closes_the_lease_and_a_lost_one_pauses_it() {
    let silent = LeaseSnapshot {
        manifest: ManifestState::Missing,
        last_running: 0,
        workload: Some(WorkloadState::Nothing),
        ..running()
    };
    assert_eq!(next(&silent, TIMEOUTS), Step::Idle);
    let late = LeaseSnapshot { chain_now: 4_601, ..silent.clone() };
    assert_eq!(
        next(&late, TIMEOUTS),
        Step::OnChain(LeaseAction::Close { reason: CloseReason::ManifestMissing })
    );
    // Containers and manifest are lost; the records know when it last ran.
    let lost = LeaseSnapshot { last_running: 1_700, ..silent.clone() };
    assert_eq!(next(&lost, TIMEOUTS), Step::OnChain(LeaseAction::Pause { since: 1_700 }));
    // The records are lost too: the settled time counts.
    let blank = LeaseSnapshot { records_since: 1_950, ..silent };
    assert_eq!(next(&blank, TIMEOUTS), Step::OnChain(LeaseAction::Pause { since: 1_500 }));
    // Containers that still serve without a manifest are billed.
    let serving = LeaseSnapshot { workload: Some(WorkloadState::Ready), ..lost };
    assert_eq!(next(&serving, TIMEOUTS), Step::Idle);
    // After a restart of the daemon they have no routes, so they are not billed.
    let unreachable = LeaseSnapshot { is_routed: false, ..serving };
    assert_eq!(next(&unreachable, TIMEOUTS), Step::OnChain(LeaseAction::Pause { since: 1_700 }));
}

#[test]
fn what_this_machine_cannot_run_is_not_billed() {
    let full = |since, last_running| LeaseSnapshot {
        workload: Some(WorkloadState::Nothing),
        failing: Some((since, FailureCause::Machine)),
        last_running,
        ..running()
    };
    assert_eq!(next(&full(1_950, 0), TIMEOUTS), Step::Apply);
    assert_eq!(next(&full(1_930, 0), TIMEOUTS), Step::OnChain(LeaseAction::Pause { since: 1_500 }));
    // A part of it serves, or did so recently.
    assert_eq!(next(&full(1_000, 1_950), TIMEOUTS), Step::Apply);
    assert_eq!(next(&full(1_000, 1_900), TIMEOUTS), Step::OnChain(LeaseAction::Pause { since: 1_900 }));
}

#[test]
fn a_paused_lease_is_billed_again_only_when_it_serves() {
    let paused =
        LeaseSnapshot { state: LeaseState::Paused, workload: Some(WorkloadState::Nothing), ..running() };
    assert_eq!(next(&paused, TIMEOUTS), Step::Apply);
    assert_eq!(
        next(&LeaseSnapshot { workload: Some(WorkloadState::Ready), ..paused.clone() }, TIMEOUTS),
        Step::OnChain(LeaseAction::Resume)
    );
    assert_eq!(
        next(&LeaseSnapshot { manifest: ManifestState::Missing, ..paused.clone() }, TIMEOUTS),
        Step::Idle
    );
    let arbiters = LeaseSnapshot { paused_by_arbiter: true, workload: Some(WorkloadState::Ready), ..paused };
    assert_eq!(next(&arbiters, TIMEOUTS), Step::Idle);
}

#[test]
fn a_workload_that_cannot_start_is_given_up_with_its_reason() {
    let failing = |since, failure| LeaseSnapshot {
        workload: Some(WorkloadState::Different),
        failing: Some((since, failure)),
        host_now: 5_000,
        ..running()
    };
    assert_eq!(next(&failing(4_000, FailureCause::Image), TIMEOUTS), Step::Apply);
    assert_eq!(
        next(&failing(3_000, FailureCause::Image), TIMEOUTS),
        Step::OnChain(LeaseAction::Close { reason: CloseReason::ImageUnavailable })
    );
    assert_eq!(
        next(&failing(3_000, FailureCause::Refused), TIMEOUTS),
        Step::OnChain(LeaseAction::Close { reason: CloseReason::PolicyViolation })
    );
    assert_eq!(
        next(&failing(5_000, FailureCause::Crashing), TIMEOUTS),
        Step::OnChain(LeaseAction::Close { reason: CloseReason::CrashLoop })
    );
}

fn anything() -> impl Strategy<Value = LeaseSnapshot> {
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
    let time = 0u64..20_000;
    (
        (state, manifest, workload, proptest::option::of((time.clone(), failure))),
        (time.clone(), time.clone(), time.clone(), time.clone(), time.clone(), time.clone(), time),
    )
        .prop_map(
            |(
                (state, manifest, workload, failing),
                (start, end, settled_to, chain_now, host_now, records_since, last_running),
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
                    last_running,
                    workload,
                    failing,
                }
            },
        )
}

proptest! {
    #[test]
    fn a_workload_is_only_removed_when_its_lease_ended(now in anything()) {
        match next(&now, TIMEOUTS) {
            Step::Remove => prop_assert_eq!(now.state, LeaseState::Closed),
            Step::Expire { remove } => {
                prop_assert!(now.chain_now >= now.end);
                prop_assert!(!remove || now.state == LeaseState::Pending || now.host_now >= now.end);
            }
            _ => {}
        }
    }

    #[test]
    fn an_unobserved_workload_is_neither_removed_nor_closed_nor_paused(now in anything()) {
        let blind = LeaseSnapshot { workload: None, ..now };
        let step = next(&blind, TIMEOUTS);
        let ends = matches!(
            step,
            Step::Remove
                | Step::OnChain(LeaseAction::Close { .. })
                | Step::OnChain(LeaseAction::Pause { .. })
        );
        prop_assert!(!ends, "{:?}", step);
    }

    #[test]
    fn a_pause_never_begins_before_what_was_paid(now in anything()) {
        if let Step::OnChain(LeaseAction::Pause { since }) = next(&now, TIMEOUTS) {
            prop_assert!(since >= now.settled_to);
        }
    }
}
