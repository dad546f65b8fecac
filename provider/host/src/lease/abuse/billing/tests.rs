use iono_time::DAY;

use super::*;
use crate::test_times::{at, secs};

const START: u64 = 1_000;
const DURATION: u32 = 9_000_000;
const RULES: CloseRules = CloseRules {
    fault_delay: Duration::from_mins(5),
    max_pause_seconds: 7 * DAY,
    has_refunds: true,
    holdback: Duration::from_hours(3),
};
const CLOSE: Option<LeaseAction> = Some(LeaseAction::Close { reason: CloseReason::PolicyViolation });
const RESUME: Option<LeaseAction> = Some(LeaseAction::Resume);

/// A lease that earns the token's smallest unit in ten seconds.
fn active() -> LeaseWords {
    LeaseWords {
        state: LeaseState::Active.code(),
        rate: 100_000_000_000,
        decimals: 6,
        settled_to: START,
        duration: DURATION,
        end: START + u64::from(DURATION),
        ..LeaseWords::default()
    }
}

fn paused(stopped_at: u64) -> LeaseWords {
    LeaseWords { state: LeaseState::Paused.code(), stopped_at, ..active() }
}

fn pause(since: u64) -> Option<LeaseAction> {
    Some(LeaseAction::Pause { since: at(since) })
}

fn action(words: LeaseWords, cut_at: u64, ends_lease: bool, now: u64) -> Option<LeaseAction> {
    let cut = Cut { since: cut_at, reason: String::new(), ends_lease };
    CutLease { words: &words, cut: &cut, owed: Duration::ZERO, chain_now: at(now), host_now: at(now) }
        .next_action(RULES)
}

#[test]
fn a_cut_pauses_the_bill_but_for_the_unit_that_saves_the_stake() {
    for (case, words, cut_at, now, expected) in [
        ("at once", active(), 5_000, 5_000, pause(5_000)),
        ("after an outage of the chain", active(), 5_000, 8_000, pause(5_000)),
        ("it has earned nothing yet", active(), 1_002, 1_009, None),
        ("it has earned a unit", active(), 1_002, 1_030, pause(1_010)),
        ("it was just updated", LeaseWords { settled_to: 5_000, ..active() }, 5_000, 5_020, pause(5_010)),
        ("most was refunded", LeaseWords { unbilled: 4_100, ..active() }, 5_000, 6_000, pause(5_110)),
        ("it never earns", LeaseWords { rate: 0, ..active() }, 5_000, 6_000, None),
        ("after a long absence", active(), 5_000, 10 * DAY, pause(10 * DAY - 7 * DAY / 4)),
    ] {
        for ends_lease in [false, true] {
            assert_eq!(action(words, cut_at, ends_lease, now), expected, "{case}");
        }
    }
}

#[test]
fn the_pause_covers_earlier_downtime_by_the_chains_clock() {
    let cut = Cut { since: 70_000, reason: String::new(), ends_lease: false };
    for (owed_seconds, since) in [(0, 4_990), (45, 4_955)] {
        let lease = CutLease {
            words: &active(),
            cut: &cut,
            owed: secs(owed_seconds),
            chain_now: at(5_000),
            host_now: at(70_010),
        };
        assert_eq!(lease.next_action(RULES), pause(since));
    }
}

#[test]
fn a_lease_is_closed_only_when_that_costs_no_stake() {
    for (case, words, now, expected) in [
        ("before the fault delay", paused(1_010), 1_299, None),
        ("after it", paused(1_010), 1_300, CLOSE),
        ("it was paused before it earned a unit", paused(1_009), 2_000, RESUME),
        ("all is settled", LeaseWords { settled_to: 1_500, ..paused(1_500) }, 2_000, RESUME),
        ("the arbiter has paused it", LeaseWords { paused_by: ARBITER, ..paused(1_500) }, 2_000, None),
        ("it has expired", paused(1_500), active().end, None),
        ("it is pending", LeaseWords { state: LeaseState::Pending.code(), ..active() }, 2_000, None),
    ] {
        assert_eq!(action(words, 1_000, true, now), expected, "{case}");
    }
}

#[test]
fn a_forgotten_cut_ends_its_lease_long_before_the_longest_pause() {
    let half_of_longest_pause = 7 * DAY / 2;
    for (case, cut_at, now, expected) in [
        ("within a day", 5_000, 4_999 + DAY, None),
        ("after a day", 5_000, 5_000 + DAY, CLOSE),
        ("it was paused long before", half_of_longest_pause, 5_000 + half_of_longest_pause, CLOSE),
    ] {
        assert_eq!(action(paused(5_000), cut_at, false, now), expected, "{case}");
    }
}
