//! The findings of a service, and what `/readyz` makes of them.

use std::time::Duration;

use iono_health::{Finding, Severity};
use iono_primitives::LeaseId;
use iono_service_rules::health::{Losses, Outage, Outages, Readiness, Vitals};
use iono_service_rules::volume_handover::Roles;
use iono_service_rules::{State, health};
use iono_time::{DAY, HOUR, MINUTE, Timestamp};

const START_TIMEOUT: Duration = Duration::from_mins(15);

fn at(unix_seconds: u64) -> Timestamp {
    Timestamp::from_secs(unix_seconds)
}

fn vitals(state: State, serving: u32) -> Vitals {
    Vitals { states: vec![state], serving, is_needed: state != State::Idle }
}

fn outages_after(moments: &[(u64, State, u32)]) -> Outages {
    let mut outages = Outages::default();
    for &(now, state, serving) in moments {
        outages.note(&vitals(state, serving), at(now));
    }
    outages
}

fn roles(primary: u64, successor: Option<u64>) -> Roles {
    Roles { primary: Some(LeaseId(primary)), successor: successor.map(LeaseId), is_lossy: false }
}

/// The successor of `primary` gets its data, and takes over at `now`.
fn hand_over(losses: &Losses, primary: u64, loss: Option<&str>, now: u64) -> Losses {
    let waiting = losses.after_handover(loss.map(str::to_owned));
    waiting.after_change(roles(primary, Some(primary + 1)), roles(primary + 1, None), at(now))
}

fn text(finding: Option<Finding>) -> Option<String> {
    finding.map(|finding| finding.text)
}

#[test]
fn no_state_hides_that_nothing_serves() {
    for state in State::ALL.into_iter().filter(|state| ![State::Idle, State::Waking].contains(state)) {
        let outages = outages_after(&[(100, State::Ready, 1), (101, state, 0)]);
        let finding = outages.finding("chat", None, START_TIMEOUT, at(101)).expect("nothing serves");
        assert_eq!((finding.severity, finding.since), (Severity::Critical, Some(100)), "{state:?}");
    }
}

#[test]
fn a_first_start_and_a_waking_are_no_alarm_within_the_start_timeout() {
    let first_start = [(0, State::Starting, 0)];
    let waking = [(0, State::Ready, 1), (0, State::Idle, 0), (1, State::Waking, 0)];
    for moments in [&first_start[..], &waking] {
        let mut outages = outages_after(moments);
        let severity =
            |now| outages.finding("chat", None, START_TIMEOUT, at(now)).map(|finding| finding.severity);
        assert_eq!(
            [14 * MINUTE, 15 * MINUTE].map(severity),
            [Some(Severity::Info), Some(Severity::Critical)]
        );
        outages.note(&vitals(State::Ready, 1), at(10 * MINUTE));
        assert_eq!(outages.past(), []);
    }
}

#[test]
fn an_outage_includes_the_time_without_a_controller_and_is_kept_for_a_day() {
    let file = serde_json::to_string(&outages_after(&[(100, State::Ready, 1)])).unwrap();
    let mut outages: Outages = serde_json::from_str(&file).unwrap();
    for (now, serving) in [(HOUR, 0), (HOUR + 5, 1), (HOUR + 6, 0), (HOUR + 60, 1)] {
        outages.note(&vitals(State::Starting, serving), at(now));
    }
    assert_eq!(outages.past(), [Outage { since: at(100), until: at(HOUR + 5) }]);
    outages.note(&vitals(State::Ready, 1), at(HOUR + 5 + DAY));
    assert_eq!(outages.past(), []);
}

#[test]
fn a_loss_stays_through_updates_until_it_is_acknowledged() {
    let lost = hand_over(&Losses::default(), 1, Some("One."), 100);
    let updated = hand_over(&lost, 2, None, 200);
    assert_eq!(updated.finding("shop", None).and_then(|finding| finding.since), Some(100));
    assert_eq!(updated.finding("shop", Some(at(100))), None);

    let after_clock_went_back = hand_over(&updated, 3, Some("Two."), 50);
    assert_eq!(text(after_clock_went_back.finding("shop", None)).as_deref(), Some("Two. One."));
    assert_eq!(text(after_clock_went_back.finding("shop", Some(at(100)))).as_deref(), Some("Two."));
}

#[test]
fn nothing_is_lost_unless_the_successor_takes_over() {
    let waiting = Losses::default().after_handover(Some("One.".to_owned()));
    let before = roles(1, Some(2));
    assert_eq!(waiting.finding("shop", None), None);
    assert_eq!(waiting.after_change(before, before, at(100)), waiting);
    assert_eq!(waiting.after_change(before, roles(1, None), at(100)), Losses::default());
}

#[test]
fn the_loss_in_a_released_record_is_a_finding() {
    let released: Losses = serde_json::from_str(r#"{"loss": "One."}"#).unwrap();
    assert_eq!(
        text(released.settled(roles(2, None), at(100)).finding("shop", None)).as_deref(),
        Some("One.")
    );
}

#[test]
fn readiness_follows_from_the_findings() {
    let lost = hand_over(&Losses::default(), 1, Some("One."), 100).finding("chat", None);
    let failed = health::warning("chat", health::SNAPSHOT_FAILED, "", "");
    let down = || Some(health::nothing_serves("chat", None));
    // The state, a further finding, and whether the checks `serving`, `controlling` and `data` fail.
    for (state, further, expected) in [
        (State::Ready, None, [false, false, false]),
        (State::LowEther, None, [false, false, false]),
        (State::Ready, Some(health::warning("chat", "certificate", "", "")), [false, false, false]),
        (State::Waking, down(), [false, false, false]),
        (State::Updating, down(), [true, false, false]),
        (State::RolledBack, down(), [true, true, false]),
        (State::Superseded, None, [false, true, false]),
        (State::Ready, Some(failed), [false, true, false]),
        (State::Ready, lost, [false, false, true]),
    ] {
        let findings: Vec<Finding> =
            health::of_state("chat", state, None).into_iter().chain(further).collect();
        let Readiness { serving, controlling, data } = Readiness::of("chat", &findings, &vitals(state, 0));
        assert_eq!([serving, controlling, data].map(|failure| failure.is_some()), expected, "{findings:?}");
    }
}
