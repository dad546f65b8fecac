use iono_function_protocol::queue::DropReason::{Overtaken, Removed, WaitedTooLong};
use iono_time::DAY;

use super::TriggerDecision::{Drop, LeaveToOtherVersion, Run};
use super::*;

fn at(unix_seconds: u64) -> Timestamp {
    Timestamp::from_secs(unix_seconds)
}

#[test]
fn a_step_rounds_its_margin_down_to_whole_seconds() {
    for (timeout_secs, round_millis, step_secs) in
        [(312, 90_000, 222), (312, 90_500, 222), (100, 90_000, 67), (0, 1, 1)]
    {
        let timeout = Duration::from_secs(timeout_secs);
        let round_time = Duration::from_millis(round_millis);
        let timing = Timing { timeout, round_time, ..Timing::example(at(1_000)) };
        assert_eq!(timing.step(), Duration::from_secs(step_secs), "{timing:?}");
    }
}

#[test]
fn a_log_waits_for_a_day_and_its_call_always_has_time_for_a_round() {
    let log = Firing::example(0);
    for (now, call_time) in [
        (at(1_000), at(1_000)),
        (at(1_221), at(1_000)),
        (at(1_222), at(1_222)),
        (at(1_443), at(1_222)),
        (at(1_444), at(1_444)),
    ] {
        assert_eq!(Timing::example(now).decide(&log, true), Run { call_time }, "at {now}");
    }
    for now in (1_000..=1_000 + DAY).map(at) {
        let Run { call_time } = Timing::example(now).decide(&log, true) else { panic!("no call at {now}") };
        let round_ends_at = now + Duration::from_secs(90);
        let deadline = call_time + Duration::from_secs(312);
        assert!(call_time <= now && round_ends_at <= deadline, "{call_time} at {now}");
    }
    assert_eq!(Timing::example(at(1_001 + DAY)).decide(&log, true), Drop(WaitedTooLong));
}

#[test]
fn only_the_latest_tick_and_no_audit_runs_late() {
    let cases = [
        (Cause::Tick, at(1_221), true, Run { call_time: at(1_000) }),
        (Cause::Tick, at(1_222), true, Drop(Overtaken)),
        (Cause::Tick, at(1_222), false, Run { call_time: at(1_222) }),
        (Cause::Draw, at(1_221), true, Run { call_time: at(1_000) }),
        (Cause::Draw, at(1_222), false, Drop(WaitedTooLong)),
    ];
    for (cause, now, has_fired_again, decision) in cases {
        let firing = Firing { cause, ..Firing::example(0) };
        assert_eq!(Timing::example(now).decide(&firing, has_fired_again), decision, "{cause:?} at {now}");
    }
}

#[test]
fn the_next_version_takes_over_what_waits() {
    let old = |now| Timing { ends_at: Some(at(1_100)), ..Timing::example(now) };
    let new = |now| Timing { version: B256::repeat_byte(2), starts_at: at(1_100), ..Timing::example(now) };
    let cases = [
        (old(at(1_200)), Run { call_time: at(1_000) }),
        (new(at(1_200)), LeaveToOtherVersion),
        (old(at(1_300)), LeaveToOtherVersion),
        (new(at(1_300)), Run { call_time: at(1_222) }),
        (Timing { starts_at: at(1_250), ..new(at(1_300)) }, Run { call_time: at(1_250) }),
        (Timing { starts_at: at(1_400), ..new(at(1_300)) }, LeaveToOtherVersion),
        (Timing { triggers: Vec::new(), ..new(at(1_300)) }, Drop(Removed)),
        (Timing { is_closed: true, ..old(at(1_300)) }, Drop(Removed)),
        (
            Timing { is_closed: true, starts_at: at(1), ends_at: Some(at(9)), ..new(at(1_300)) },
            LeaveToOtherVersion,
        ),
        (Timing { ends_at: Some(at(1_000)), ..old(at(1_001)) }, LeaveToOtherVersion),
    ];
    for (timing, decision) in cases {
        assert_eq!(timing.decide(&Firing::example(0), false), decision, "{timing:?}");
    }
}
