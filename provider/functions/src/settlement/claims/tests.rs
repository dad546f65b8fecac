use super::Stage::{Ending, Leaving, Serving};
use super::*;
use crate::feed::SECOND;

const HOUR: Duration = Duration::from_hours(1);
const DAY: Duration = days(1);
const NOW: Timestamp = Timestamp::from_secs(10_000_000);

#[test]
fn a_node_stays_three_days_after_its_version_and_thirty_days_after_its_lease() {
    let serving = Lifetime { has_version_started: true, version_ends_at: None, lease_seen_at: NOW };
    let cases = [
        (serving, Serving),
        (Lifetime { has_version_started: false, ..serving }, Serving),
        (Lifetime { version_ends_at: Some(NOW + 60 * SECOND), ..serving }, Ending),
        (Lifetime { version_ends_at: Some(NOW - 3 * DAY), ..serving }, Ending),
        (Lifetime { version_ends_at: Some(NOW - 3 * DAY - SECOND), ..serving }, Leaving),
        (Lifetime { lease_seen_at: NOW - SECOND, ..serving }, Ending),
        (Lifetime { lease_seen_at: NOW - 30 * DAY, ..serving }, Ending),
        (Lifetime { lease_seen_at: NOW - 30 * DAY - SECOND, ..serving }, Leaving),
    ];
    for (lifetime, stage) in cases {
        assert_eq!(lifetime.stage(NOW), stage, "{lifetime:?}");
    }
}

#[test]
fn a_node_waits_an_hour_for_a_version_that_a_reorg_has_removed() {
    for (ended_at, stage) in [(NOW, Ending), (NOW - HOUR, Ending), (NOW - HOUR - SECOND, Leaving)] {
        let removed =
            Lifetime { has_version_started: false, version_ends_at: Some(ended_at), lease_seen_at: NOW };
        assert_eq!(removed.stage(NOW), stage, "{removed:?}");
    }
}

#[test]
fn a_serving_node_claims_daily() {
    let mut schedule = ClaimSchedule::new(NOW + DAY);
    schedule.note_settlement(NOW, Serving);
    assert!(!schedule.take_turn(NOW + DAY - SECOND, Serving));
    assert!(schedule.take_turn(NOW + DAY, Serving));
    schedule.note_success(NOW + DAY);
    assert!(!schedule.take_turn(NOW + DAY + 2 * SECOND, Serving));
}

#[test]
fn an_ending_node_claims_at_once_after_each_settlement_and_when_it_leaves() {
    let mut schedule = ClaimSchedule::new(NOW + DAY);
    assert!(schedule.take_turn(NOW, Ending));
    schedule.note_success(NOW);
    assert!(!schedule.take_turn(NOW + 2 * SECOND, Ending));

    schedule.note_settlement(NOW + 4 * SECOND, Ending);
    assert!(schedule.take_turn(NOW + 4 * SECOND, Ending));
    schedule.note_success(NOW + 4 * SECOND);
    assert!(schedule.take_turn(NOW + 6 * SECOND, Leaving));
}

#[test]
fn a_failed_claim_is_repeated_after_twenty_seconds() {
    let mut schedule = ClaimSchedule::new(NOW + DAY);
    schedule.note_failure(NOW);
    assert!(!schedule.take_turn(NOW + 19 * SECOND, Serving));
    assert!(schedule.take_turn(NOW + 20 * SECOND, Serving));
}

#[test]
fn only_a_serving_node_waits_for_ten_times_the_gas() {
    for (stage, gas) in [(Serving, 1_200_000), (Ending, 120_000), (Leaving, 120_000)] {
        assert_eq!(stage.gas_that_earnings_must_exceed(), gas, "{stage:?}");
    }
}
