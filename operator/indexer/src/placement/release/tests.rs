use super::*;
use crate::fixtures::NOW;
use crate::member::fixtures::holder;

#[test]
fn a_silent_holder_may_come_back_for_three_days_or_until_it_is_replaced() {
    let silent_for = |seconds| Member { is_silent: true, unreachable_since: Some(NOW - seconds), ..holder() };
    for (what, member, has_enough_healthy, expected) in [
        ("healthy", holder(), true, false),
        ("not silent for long", silent_for(3 * DAY - 1), true, false),
        ("silent and replaced", silent_for(3 * DAY), true, true),
        ("silent and not replaced", silent_for(3 * DAY), false, false),
        ("failed", Member { has_closed_channel: true, ..holder() }, false, true),
        ("too expensive", Member { is_too_expensive: true, ..holder() }, false, true),
    ] {
        assert_eq!(is_unwanted(&member, has_enough_healthy, NOW), expected, "{what}");
    }
}
