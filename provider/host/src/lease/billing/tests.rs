//! The change on chain that follows from each state.

use proptest::prelude::*;

use super::*;
use crate::lease::downtime::{EndingPause, count};
use crate::lease::next::tests::{TIMEOUTS, anything, failing, running};
use crate::market::lease::Downtime;
use crate::test_times::{at, secs};

const RESUME: Option<LeaseAction> = Some(LeaseAction::Resume);

fn pause(since: u64) -> Option<LeaseAction> {
    Some(LeaseAction::Pause { since: at(since) })
}

fn close(reason: CloseReason) -> Option<LeaseAction> {
    Some(LeaseAction::Close { reason })
}

fn owing(owed_seconds: u64, now: LeaseSnapshot) -> LeaseSnapshot {
    LeaseSnapshot { downtime: Downtime { owed_seconds, ..now.downtime }, ..now }
}

fn paused(now: LeaseSnapshot) -> LeaseSnapshot {
    LeaseSnapshot { state: LeaseState::Paused, ..now }
}

fn assert_actions(table: &[(LeaseSnapshot, Option<LeaseAction>)]) {
    for (now, expected) in table {
        assert_eq!(next_action(now, TIMEOUTS), *expected, "{now:?}");
    }
}

#[test]
fn a_pause_reaches_back_as_far_as_the_tenant_is_owed() {
    let young = |now| LeaseSnapshot { has_run: false, start: at(1_500), ..now };
    let broken = || failing(FailureCause::Machine);
    assert_actions(&[
        (running(), None),
        (owing(59, broken()), None),
        (owing(60, broken()), pause(1_940)),
        (owing(300, running()), pause(1_700)),
        (owing(900, broken()), pause(1_500)),
        (owing(900, LeaseSnapshot { unbilled: secs(100), ..broken() }), pause(1_600)),
        (owing(100, LeaseSnapshot { end: at(1_900), ..broken() }), pause(1_800)),
        (owing(60, LeaseSnapshot { has_run: false, ..broken() }), pause(1_940)),
        (owing(60, young(broken())), pause(1_500)),
        (
            owing(60, young(LeaseSnapshot { host_is_down: true, ..failing(FailureCause::NotServing) })),
            pause(1_940),
        ),
        (owing(60, young(failing(FailureCause::Registry))), pause(1_940)),
    ]);
}

#[test]
fn a_lost_database_does_not_give_back_time_that_the_copy_shows_as_served() {
    let lost = LeaseSnapshot {
        has_run: false,
        records_since: at(1_990),
        end: at(1_950),
        host_is_down: true,
        ..running()
    };
    let downtime = Downtime { has_run: true, ..Downtime::default() };
    assert_actions(&[
        (owing(100, LeaseSnapshot { downtime, ..lost }), pause(1_850)),
        (owing(100, lost), pause(1_500)),
    ]);
}

#[test]
fn a_pause_ends_when_the_tenant_has_to_pay_again() {
    assert_actions(&[
        (paused(running()), RESUME),
        (paused(failing(FailureCause::NotServing)), RESUME),
        (paused(LeaseSnapshot { manifest: ManifestState::Outdated, ..running() }), RESUME),
        (paused(failing(FailureCause::Machine)), None),
        (paused(LeaseSnapshot { has_processes: false, ..running() }), None),
        (paused(LeaseSnapshot { host_is_down: true, ..running() }), None),
        (paused(LeaseSnapshot { paused_by_arbiter: true, ..running() }), None),
    ]);
}

#[test]
fn a_doubtful_pause_is_bounded_and_never_ends_with_a_penalty() {
    let downtime = Downtime { doubtful: secs(1_800), ..Downtime::default() };
    let used_up = |cause| paused(LeaseSnapshot { downtime, ..failing(cause) });
    assert_actions(&[
        (paused(failing(FailureCause::Registry)), None),
        (used_up(FailureCause::Registry), close(CloseReason::ImageUnavailable)),
        (used_up(FailureCause::Unexplained), close(CloseReason::CrashLoop)),
        (LeaseSnapshot { closes_without_penalty: false, ..used_up(FailureCause::Registry) }, RESUME),
        (LeaseSnapshot { failing: None, ..used_up(FailureCause::Registry) }, RESUME),
        (LeaseSnapshot { has_processes: true, ..used_up(FailureCause::Registry) }, RESUME),
        (used_up(FailureCause::Machine), None),
    ]);
}

#[test]
fn a_manifest_that_was_never_sent_closes_the_lease_and_a_lost_one_pauses_it() {
    let lost = LeaseSnapshot { manifest: ManifestState::Missing, is_routed: false, ..running() };
    let silent = LeaseSnapshot { has_run: false, ..lost };
    assert_actions(&[
        (silent.clone(), None),
        (LeaseSnapshot { chain_now: at(4_601), ..silent }, close(CloseReason::ManifestMissing)),
        (LeaseSnapshot { chain_now: at(4_601), unbilled: secs(900), ..silent }, None),
        (LeaseSnapshot { records_since: at(1_950), ..silent }, pause(1_500)),
        (LeaseSnapshot { chain_now: at(4_601), is_routed: true, ..lost }, None),
        (owing(5, lost.clone()), pause(1_995)),
        (paused(lost), None),
    ]);
}

#[test]
fn a_slow_upload_is_billed_and_awaited_until_it_falls_silent() {
    let late = |cause| LeaseSnapshot { chain_now: at(9_000), host_now: at(9_000), ..failing(cause) };
    let no_image = late(FailureCause::Image);
    let no_manifest = LeaseSnapshot {
        manifest: ManifestState::Missing,
        is_routed: false,
        has_run: false,
        failing: None,
        ..no_image
    };
    assert_actions(&[
        (LeaseSnapshot { last_upload_at: at(5_400), ..no_manifest }, None),
        (LeaseSnapshot { last_upload_at: at(5_399), ..no_manifest }, close(CloseReason::ManifestMissing)),
        (LeaseSnapshot { last_upload_at: at(7_200), ..no_image }, None),
        (paused(LeaseSnapshot { last_upload_at: at(7_200), ..no_image }), RESUME),
        (LeaseSnapshot { last_upload_at: at(7_199), ..no_image }, close(CloseReason::ImageUnavailable)),
        (
            LeaseSnapshot { last_upload_at: at(9_000), ..late(FailureCause::Refused) },
            close(CloseReason::PolicyViolation),
        ),
    ]);
}

#[test]
fn a_workload_that_cannot_start_is_given_up_with_its_reason() {
    let late = |cause| LeaseSnapshot { host_now: at(5_000), ..failing(cause) };
    let after_outage = Downtime { last_down_at: at(4_900), ..Downtime::default() };
    assert_actions(&[
        (failing(FailureCause::Image), None),
        (late(FailureCause::Image), close(CloseReason::ImageUnavailable)),
        (late(FailureCause::Refused), close(CloseReason::PolicyViolation)),
        (failing(FailureCause::Crashing), close(CloseReason::CrashLoop)),
        (LeaseSnapshot { has_completed: true, ..late(FailureCause::Crashing) }, None),
        (LeaseSnapshot { downtime: after_outage, ..late(FailureCause::Crashing) }, None),
        (LeaseSnapshot { downtime: after_outage, ..late(FailureCause::Image) }, None),
    ]);
}

#[test]
fn a_killed_workload_is_given_up_once_its_downtime_is_given_back() {
    let killed = LeaseSnapshot { has_completed: true, was_killed: true, has_processes: false, ..running() };
    assert_actions(&[
        (killed.clone(), close(CloseReason::CrashLoop)),
        (owing(300, killed.clone()), pause(1_700)),
        (paused(killed.clone()), close(CloseReason::CrashLoop)),
        (LeaseSnapshot { host_is_down: true, ..killed }, None),
        (LeaseSnapshot { closes_without_penalty: false, ..killed }, None),
        (paused(LeaseSnapshot { closes_without_penalty: false, ..killed }), RESUME),
    ]);
}

#[test]
fn a_long_debt_is_given_back_whole_in_pauses_that_nobody_can_punish() {
    for (case, owed_seconds, end, host_is_down, expected) in [
        ("it runs again", 25_000, 100_000, false, vec![10_000, 10_000, 5_000]),
        ("it is still down", 25_000, 100_000, true, vec![10_000, 10_000, 5_000]),
        ("a part is settled", 39_000, 100_000, false, vec![10_000, 10_000, 10_000, 8_500]),
        ("it is over", 25_000, 30_000, false, vec![25_000]),
    ] {
        let end = at(end);
        let late =
            LeaseSnapshot { chain_now: at(40_000), host_now: at(40_000), end, host_is_down, ..running() };
        let mut now = owing(owed_seconds, late);
        let mut pauses = Vec::new();
        while let Some(LeaseAction::Pause { since }) = next_action(&now, TIMEOUTS) {
            let length = now.chain_now.min(end).saturating_duration_since(since);
            pauses.push(length.as_secs());
            assert!(pauses.len() <= expected.len(), "{case}: {pauses:?}");
            now = paused(LeaseSnapshot { paused_since: since, ..now });
            now.downtime = count(&now, Duration::ZERO, TIMEOUTS);
            assert_eq!(owes_pause(&now, TIMEOUTS), pauses.len() < expected.len(), "{case}: {now:?}");
            if next_action(&now, TIMEOUTS) == RESUME {
                let ending = EndingPause { since, unbilled: now.unbilled };
                now.downtime = ending.count(&now, Duration::ZERO, TIMEOUTS);
                now.state = LeaseState::Active;
                now.unbilled += length;
                now.downtime = ending.count(&now, Duration::ZERO, TIMEOUTS);
            }
        }
        assert_eq!(pauses, expected, "{case}");
    }
}

proptest! {
    #[test]
    fn a_pause_never_begins_before_what_was_paid(now in anything()) {
        if let Some(LeaseAction::Pause { since }) = next_action(&now, TIMEOUTS) {
            prop_assert!(since >= now.settled_to);
        }
    }

    #[test]
    fn an_unobserved_workload_is_neither_closed_nor_resumed(now in anything()) {
        let action = next_action(&LeaseSnapshot { workload: None, ..now }, TIMEOUTS);
        prop_assert!(matches!(action, None | Some(LeaseAction::Pause { .. })), "{:?}", action);
    }
}
