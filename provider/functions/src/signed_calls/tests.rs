use super::*;

const NOW: u64 = 10_000;

#[test]
fn a_call_may_be_a_minute_old_or_half_a_minute_ahead() {
    for (call_time, expected) in [(NOW - 61, false), (NOW - 60, true), (NOW + 30, true), (NOW + 31, false)] {
        assert_eq!(is_timely(call_time, NOW, 0), expected, "{call_time}");
    }
}

#[test]
fn a_restarted_node_takes_no_call_from_before_its_start() {
    let started_at = NOW - 10;
    assert!(is_timely(started_at - 2, NOW, started_at));
    assert!(!is_timely(started_at - 3, NOW, started_at));
}
