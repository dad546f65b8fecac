use alloy_primitives::U256;

use super::*;
use crate::fixtures::{DAY, HOUR, SECOND};

const NOW: Timestamp = Timestamp::from_secs(1_000_000_000);

#[test]
fn a_standby_asks_for_rent_if_most_holders_wait_and_the_fund_has_money() {
    for (what, waiting_holders, has_money, requested_at, is_due) in [
        ("most wait", 3, true, Timestamp::EPOCH, true),
        ("half of them wait", 2, true, Timestamp::EPOCH, false),
        ("the fund is empty", 3, false, Timestamp::EPOCH, false),
        ("it has asked lately", 3, true, NOW - 4 * DAY + SECOND, false),
    ] {
        let survey = RentSurvey { waiting_holders, all_holders: 4, has_money, requested_at };
        assert_eq!(survey.is_request_due(NOW), is_due, "{what}");
    }
}

#[test]
fn a_holder_misses_rent_after_two_days_with_a_debt() {
    for (waited, debt, expected) in [(2 * DAY, 1_u8, false), (2 * DAY + SECOND, 1, true), (9 * DAY, 0, false)]
    {
        assert_eq!(misses_rent(NOW - waited, U256::from(debt), NOW), expected, "{debt} for {waited:?}");
    }
}

#[test]
fn the_manager_acts_two_days_before_the_standby() {
    for (time_left, is_near, takes_over) in
        [(2 * DAY + SECOND, false, false), (2 * DAY, true, false), (Duration::ZERO, true, true)]
    {
        let take_over_at = NOW + time_left;
        assert_eq!(is_takeover_near(take_over_at, NOW), is_near, "{time_left:?}");
        assert_eq!(Role::Standby.takes_over(take_over_at, NOW), takes_over, "{time_left:?}");
        assert!(!Role::Outsider.takes_over(take_over_at, NOW));
    }
}

#[test]
fn a_new_standby_gives_the_manager_three_hours() {
    for (revision, waits) in [
        (NOW + SECOND, true),
        (NOW - 3 * HOUR + SECOND, true),
        (NOW - 3 * HOUR, false),
        (Timestamp::MAX, false),
    ] {
        assert_eq!(is_newly_named(revision.as_secs(), NOW), waits, "{revision}");
    }
}
