use super::*;
use crate::feed::SECOND;

const NOW: Timestamp = Timestamp::from_secs(10_000);

#[test]
fn a_call_may_be_a_minute_old_or_half_a_minute_ahead() {
    for (call_time, expected) in [
        (NOW - 61 * SECOND, false),
        (NOW - 60 * SECOND, true),
        (NOW + 30 * SECOND, true),
        (NOW + 31 * SECOND, false),
    ] {
        assert_eq!(is_timely(call_time, NOW, Timestamp::EPOCH), expected, "{call_time}");
    }
}

#[test]
fn a_restarted_node_takes_no_call_from_before_its_start() {
    let started_at = NOW - 10 * SECOND;
    assert!(is_timely(started_at - 2 * SECOND, NOW, started_at));
    assert!(!is_timely(started_at - 3 * SECOND, NOW, started_at));
}
