use iono_time::DAY;

use self::Look::{Absent, Present};
use super::Change::{New, Obsolete, Reminder, Resolved, Worse};
use super::Visibility::{Gone, Seen, Unseen};
use super::*;
use crate::finding::Severity::{Critical, Info, Warning};
use crate::finding::{About, Kind};

const TIMING: Timing = Timing { grace_period: Duration::from_mins(5), reminder: Some(days(1)) };

fn at(unix_seconds: u64) -> Timestamp {
    Timestamp::from_secs(unix_seconds)
}

#[derive(Debug, Clone, Copy)]
enum Look {
    /// With the finding's severity and level.
    Present(Severity, u64),
    Absent(Visibility),
}

fn finding() -> Finding {
    About::new("chain", "the chain").finding(Kind::Chain, "", "", "")
}

/// Each step has its time, what is seen, and what has to be reported. The watcher restarts before each.
fn check(finding: &Finding, timing: Timing, steps: &[(u64, Look, Option<Change>)]) {
    let mut stored = serde_json::to_string(&Tracker::<u8>::default()).unwrap();
    for &(now, look, expected) in steps {
        let mut tracker: Tracker<u8> = serde_json::from_str(&stored).unwrap();
        let reports = match look {
            Present(severity, level) => {
                let present = finding.clone().with_severity(severity).worse_by(level);
                tracker.update(vec![(0, present.clone()), (0, present)], |_| Seen, timing, at(now))
            }
            Absent(visibility) => tracker.update(Vec::new(), |_| visibility, timing, at(now)),
        };
        let changes: Vec<Change> = reports.iter().map(|(change, _)| *change).collect();
        assert_eq!(changes, Vec::from_iter(expected), "{look:?} at {now}");
        stored = serde_json::to_string(&tracker).unwrap();
    }
}

#[test]
fn a_finding_is_reported_once_and_again_when_it_is_worse() {
    let steps = [
        (0, Present(Warning, 1), Some(New)),
        (1, Present(Warning, 1), None),
        (2, Present(Warning, 2), Some(Worse)),
        (3, Present(Critical, 2), Some(Worse)),
        (4, Present(Warning, 1), None),
        (5, Present(Warning, 2), Some(Worse)),
        (6, Absent(Seen), Some(Resolved)),
        (7, Absent(Seen), None),
        (8, Present(Warning, 1), Some(New)),
        (9, Absent(Gone), Some(Obsolete)),
    ];
    check(&finding(), TIMING, &steps);
}

#[test]
fn a_finding_is_repeated_unless_it_is_only_information() {
    let steps = [
        (0, Present(Warning, 0), Some(New)),
        (DAY - 1, Present(Warning, 0), None),
        (DAY, Present(Warning, 0), Some(Reminder)),
        (DAY + 1, Present(Warning, 0), None),
        (9 * DAY, Present(Info, 0), None),
    ];
    check(&finding(), TIMING, &steps);
    let never = Timing { reminder: None, ..TIMING };
    check(&finding(), never, &[(0, Present(Critical, 0), Some(New)), (99 * DAY, Present(Critical, 0), None)]);
}

#[test]
fn what_cannot_be_read_is_neither_resolved_nor_reported_again() {
    let steps = [
        (0, Present(Warning, 0), Some(New)),
        (1, Absent(Unseen), None),
        (9_000, Absent(Unseen), None),
        (9_001, Present(Warning, 0), None),
        (9_002, Absent(Unseen), None),
        (9_003, Absent(Seen), Some(Resolved)),
    ];
    check(&finding(), TIMING, &steps);
}

#[test]
fn what_often_passes_has_to_last_and_to_stay_away() {
    let steps = [
        (0, Present(Critical, 0), None),
        (299, Absent(Seen), None),
        (300, Present(Critical, 0), None),
        (400, Absent(Unseen), None),
        (599, Present(Critical, 0), None),
        (600, Present(Critical, 0), Some(New)),
        (660, Present(Warning, 0), None),
        (720, Present(Critical, 0), None),
        (780, Absent(Seen), None),
        (840, Present(Critical, 0), None),
        (900, Absent(Seen), None),
        (1_199, Absent(Seen), None),
        (1_200, Absent(Seen), Some(Resolved)),
    ];
    check(&finding().once_it_has_lasted(), TIMING, &steps);
}

#[test]
fn only_reported_findings_are_open_and_ignored_ones_are_forgotten() {
    let mut tracker = Tracker::default();
    let waiting = Finding { name: "vaults".into(), ..finding().once_it_has_lasted() };
    tracker.update(vec![(0, finding()), (0, waiting.clone())], |_| Seen, TIMING, at(0));
    assert_eq!(tracker.open().collect::<Vec<_>>(), [&finding()]);
    assert_eq!(tracker.waiting().collect::<Vec<_>>(), [&waiting]);
    tracker.forget(|finding| finding.is_named("chain"));
    assert!(tracker.update(Vec::new(), |_| Seen, TIMING, at(1)).is_empty());
}

#[test]
fn the_grace_period_counts_from_a_known_start_unless_that_is_later_than_the_first_look() {
    let started_at = |since| finding().once_it_has_lasted().with_start(since);
    check(&started_at(700), TIMING, &[(1_000, Present(Critical, 0), Some(New))]);
    check(
        &started_at(900),
        TIMING,
        &[(1_000, Present(Critical, 0), None), (1_200, Present(Critical, 0), Some(New))],
    );
    check(
        &started_at(9_000),
        TIMING,
        &[(1_000, Present(Critical, 0), None), (1_300, Present(Critical, 0), Some(New))],
    );
}

#[test]
fn what_has_lasted_between_two_looks_is_reported_once() {
    let started_at = |since| finding().once_it_has_lasted().with_start(since);
    let mut tracker = Tracker::default();
    assert!(!tracker.note_past(&started_at(0), at(299), TIMING, at(1_000)), "it is too short");
    assert!(tracker.note_past(&started_at(400), at(700), TIMING, at(1_000)));
    assert!(!tracker.note_past(&started_at(400), at(700), TIMING, at(1_100)), "it is known");

    assert_eq!(tracker.update(vec![(0, started_at(2_000))], |_| Seen, TIMING, at(2_400)).len(), 1);
    assert!(
        !tracker.note_past(&started_at(2_000), at(2_500), TIMING, at(2_600)),
        "it was reported while it held"
    );
}
