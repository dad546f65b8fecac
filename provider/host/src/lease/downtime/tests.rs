//! What is owed after a series of states, and after the daemon's absence.

use iono_primitives::LeaseId;
use iono_runtime::{Exit, ExitReason, ObservedService};
use iono_time::DAY;

use super::*;
use crate::lease::next::FailureCause::{Machine, NotServing, Registry};
use crate::lease::next::tests::{TIMEOUTS, failing, running};
use crate::test_times::{at, secs};

fn starting() -> LeaseSnapshot {
    LeaseSnapshot { has_processes: false, ..running() }
}

/// The seconds that are owed when each state has lasted for its seconds.
fn owed_after(states: &[(LeaseSnapshot, u64)]) -> u64 {
    let mut downtime = Downtime::default();
    let mut host_now = at(2_000);
    for (state, seconds) in states {
        for _ in 0..*seconds {
            host_now += secs(1);
            downtime = count(&LeaseSnapshot { downtime, host_now, ..*state }, secs(1), TIMEOUTS);
        }
    }
    downtime.owed_seconds
}

#[test]
fn an_outage_is_owed_from_the_last_process_to_the_next() {
    let outage =
        [(running(), 9), (starting(), 5), (failing(Machine), 7_000), (starting(), 20), (running(), 9)];
    assert_eq!(owed_after(&outage), 7_025);
    assert_eq!(owed_after(&[(failing(Machine), 40), (running(), 500), (failing(Machine), 30)]), 70);
    assert_eq!(owed_after(&[(starting(), 600), (running(), 1)]), 0);
    assert_eq!(owed_after(&[(starting(), 5), (failing(NotServing), 600)]), 0);
    let paused = LeaseSnapshot { state: LeaseState::Paused, ..failing(Machine) };
    assert_eq!(owed_after(&[(failing(Machine), 70), (paused, 10)]), 0);
}

#[test]
fn a_tenants_registry_and_updates_gain_one_allowance_a_day() {
    let allowance = TIMEOUTS.doubtful.as_secs();
    assert_eq!(owed_after(&[(failing(Registry), 9_000)]), allowance);
    assert_eq!(owed_after(&[(failing(Registry), 1), (starting(), 9_000)]), allowance);
    assert_eq!(owed_after(&[(starting(), 9_000), (failing(Registry), 9_000)]), allowance);
    let update = [(failing(Registry), 100), (starting(), 100), (running(), 1)];
    let updates: Vec<_> = update.into_iter().cycle().take(90).collect();
    assert_eq!(owed_after(&updates), allowance);
    let next_day = [(failing(Registry), 2_000), (running(), DAY), (failing(Registry), 10)];
    assert_eq!(owed_after(&next_day), allowance + 10);
}

#[test]
fn a_tenant_cannot_make_the_provider_pay_for_many_pauses() {
    for (cause, owed) in [(Registry, 0), (Machine, 60)] {
        let paused = LeaseSnapshot { state: LeaseState::Paused, ..failing(cause) };
        let round = [(failing(cause), 60), (paused, 2), (running(), 5)];
        let until_the_fifth_pause: Vec<_> = round.into_iter().cycle().take(13).collect();
        assert_eq!(owed_after(&until_the_fifth_pause), owed, "{cause:?}");
    }
}

#[test]
fn an_outage_while_the_end_of_a_pause_is_unknown_is_given_back_once() {
    let pause = EndingPause { since: at(1_600), unbilled: secs(0) };
    let seems_paused = LeaseSnapshot { state: LeaseState::Paused, ..failing(Machine) };
    let downtime = pause.count(&seems_paused, secs(200), TIMEOUTS);
    for (unbilled_seconds, owed) in [(100, 200), (350, 50), (400, 0)] {
        // The lease is read again before the blocks of the outage are.
        let resumed =
            LeaseSnapshot { downtime, unbilled: secs(unbilled_seconds), chain_now: at(1_700), ..running() };
        assert_eq!(
            pause.count(&resumed, secs(1), TIMEOUTS).owed_seconds,
            owed,
            "a pause of {unbilled_seconds} s"
        );
    }
}

#[test]
fn downtime_before_an_arbiters_pause_is_owed_after_it() {
    let downtime = Downtime { owed_seconds: 200, owed_until: at(1_800), ..Downtime::default() };
    for (paused_since, owed) in [(1_900, 200), (1_750, 150), (1_600, 0), (1_500, 0)] {
        let state = LeaseState::Paused;
        let mut paused = LeaseSnapshot {
            state,
            paused_by_arbiter: true,
            paused_since: at(paused_since),
            downtime,
            ..running()
        };
        for _ in 0..3 {
            paused.downtime = count(&paused, secs(5), TIMEOUTS);
        }
        let resumed = count(&LeaseSnapshot { downtime: paused.downtime, ..running() }, secs(5), TIMEOUTS);
        assert_eq!(resumed.owed_seconds, owed, "paused since {paused_since}");
        assert_eq!(resumed.deferred, Duration::ZERO);
    }
}

#[test]
fn the_time_in_which_the_machine_was_suspended_is_owed() {
    for (what, passed_seconds, awake_seconds, owed) in [
        ("rounding", 6, 4, 0),
        ("a slow pass", 600, 600, 0),
        ("a clock that was set back", 0, 5, 0),
        ("a night", 28_805, 5, 28_800),
        ("a sleep beyond the end", 500_000, 0, 98_000),
    ] {
        let mut now = LeaseSnapshot { host_now: at(2_000 + passed_seconds), ..running() };
        now.downtime = count_sleep(&now, time_asleep(secs(passed_seconds), secs(awake_seconds)));
        assert_eq!(count(&now, secs(awake_seconds), TIMEOUTS).owed_seconds, owed, "{what}");
    }
}

/// One replica that started at this second, and may have exited with a code at second 2,400.
fn observed(started_at: u64, exit_code: Option<i64>) -> ObservedLease {
    let replica = Replica {
        id: String::new(),
        index: 0,
        state: if exit_code.is_some() { ReplicaState::Exited } else { ReplicaState::Ready },
        address: None,
        restarts: 0,
        started_at: Some(started_at * 1_000),
        last_exit: exit_code.map(|code| Exit { code, reason: ExitReason::Failed, at: 2_400_000 }),
        crashes: None,
        waits_for: None,
        image_digest: String::new(),
        manifest_hash: String::new(),
    };
    let service = ObservedService { name: "web".to_owned(), desired: 1, ready: 0, replicas: vec![replica] };
    ObservedLease {
        lease: LeaseId(1),
        manifest_hash: String::new(),
        services: vec![service],
        has_manifest: true,
    }
}

#[test]
fn the_daemons_absence_is_owed_unless_the_workload_did_without_it() {
    let downtime = Downtime { counted_at: 2_000, ..Downtime::default() };
    for (what, host_now, seen, needs_router, owed) in [
        ("a restart", 2_030, Some(observed(1_000, None)), true, 0),
        ("URLs without a daemon", 3_000, Some(observed(1_000, None)), true, 1_000),
        ("a job that ran on", 3_000, Some(observed(1_000, None)), false, 0),
        ("a job that ended", 3_000, Some(observed(1_000, Some(0))), false, 600),
        ("a loss of power", 3_000, Some(observed(1_000, Some(255))), false, 1_000),
        ("a start by the engine", 3_000, Some(observed(2_900, None)), false, 900),
        ("a return after the end", 500_000, None, false, 98_000),
    ] {
        let now = LeaseSnapshot { downtime, host_now: at(host_now), ..running() };
        assert_eq!(count_absence(&now, seen.as_ref(), needs_router, TIMEOUTS).owed_seconds, owed, "{what}");
    }
    let of_earlier_release = count_absence(&running(), None, true, TIMEOUTS);
    assert_eq!(of_earlier_release.owed_seconds, 0);
}

#[test]
fn an_absence_costs_the_same_on_an_advanced_devnet() {
    let now = LeaseSnapshot {
        downtime: Downtime { counted_at: DAY + 2_000, ..Downtime::default() },
        host_now: at(DAY + 3_000),
        clock_offset: days(1),
        ..running()
    };
    let owed_seconds = |seen| count_absence(&now, Some(&seen), false, TIMEOUTS).owed_seconds;
    assert_eq!(owed_seconds(observed(1_000, Some(0))), 600, "a job that ended");
    assert_eq!(owed_seconds(observed(2_900, None)), 900, "a start by the engine");
}

#[test]
fn a_daemon_begins_with_the_newer_of_its_two_counts() {
    let counted = |counted_at| Downtime { counted_at, ..Downtime::default() };
    for (case, stored_at, records_since, copied_at, expected) in [
        ("a database from a backup", 1_200, 10, Some(1_900), 1_900),
        ("a new database", 0, 1_990, Some(1_900), 1_900),
        ("an old copy", 1_900, 10, Some(1_200), 1_900),
        ("no copy", 1_200, 10, None, 1_200),
        ("a new lease with the number of an old one", 0, 10, Some(5), 0),
    ] {
        let now =
            LeaseSnapshot { downtime: counted(stored_at), records_since: at(records_since), ..running() };
        assert_eq!(last_count(&now, copied_at.map(counted)), counted(expected), "{case}");
    }
}

#[test]
fn time_that_may_have_to_be_given_back_is_not_settled() {
    let counted = Downtime { counted_at: 2_000, ..Downtime::default() };
    assert!(counted.allows_settlement(at(2_010)));
    assert!(!counted.allows_settlement(at(9_000)));
    assert!(!Downtime { owed_seconds: 7_000, ..counted }.allows_settlement(at(2_010)));
    assert!(Downtime::default().allows_settlement(at(9_000)), "an earlier release has not counted");
}
