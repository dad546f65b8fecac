use iono_functions::backlog::DropReason::{Overtaken, Removed, WaitedTooLong};

use super::TriggerDecision::{Drop, LeaveToOtherVersion, Run};
use super::*;

#[test]
fn a_log_waits_for_a_day_and_its_call_always_has_time_for_a_round() {
    let log = Firing::example(0);
    for (now, call_time) in [(1_000, 1_000), (1_221, 1_000), (1_222, 1_222), (1_443, 1_222), (1_444, 1_444)] {
        assert_eq!(Timing::example(now).decide(&log, true), Run { call_time }, "at {now}");
    }
    for now in 1_000..=1_000 + DAY {
        let Run { call_time } = Timing::example(now).decide(&log, true) else { panic!("no call at {now}") };
        assert!(call_time <= now && now + 90 <= call_time + 312, "{call_time} at {now}");
    }
    assert_eq!(Timing::example(1_001 + DAY).decide(&log, true), Drop(WaitedTooLong));
}

#[test]
fn only_the_latest_tick_and_no_audit_runs_late() {
    let cases = [
        (Cause::Tick, 1_221, true, Run { call_time: 1_000 }),
        (Cause::Tick, 1_222, true, Drop(Overtaken)),
        (Cause::Tick, 1_222, false, Run { call_time: 1_222 }),
        (Cause::Draw, 1_221, true, Run { call_time: 1_000 }),
        (Cause::Draw, 1_222, false, Drop(WaitedTooLong)),
    ];
    for (cause, now, has_fired_again, decision) in cases {
        let firing = Firing { cause, ..Firing::example(0) };
        assert_eq!(Timing::example(now).decide(&firing, has_fired_again), decision, "{cause:?} at {now}");
    }
}

#[test]
fn the_next_version_takes_over_what_waits() {
    let old = |now| Timing { ends_at: Some(1_100), ..Timing::example(now) };
    let new = |now| Timing { version: B256::repeat_byte(2), starts_at: 1_100, ..Timing::example(now) };
    let cases = [
        (old(1_200), Run { call_time: 1_000 }),
        (new(1_200), LeaveToOtherVersion),
        (old(1_300), LeaveToOtherVersion),
        (new(1_300), Run { call_time: 1_222 }),
        (Timing { starts_at: 1_250, ..new(1_300) }, Run { call_time: 1_250 }),
        (Timing { starts_at: 1_400, ..new(1_300) }, LeaveToOtherVersion),
        (Timing { triggers: Vec::new(), ..new(1_300) }, Drop(Removed)),
        (Timing { is_closed: true, ..old(1_300) }, Drop(Removed)),
        (Timing { is_closed: true, starts_at: 1, ends_at: Some(9), ..new(1_300) }, LeaveToOtherVersion),
        (Timing { ends_at: Some(1_000), ..old(1_001) }, LeaveToOtherVersion),
    ];
    for (timing, decision) in cases {
        assert_eq!(timing.decide(&Firing::example(0), false), decision, "{timing:?}");
    }
}
