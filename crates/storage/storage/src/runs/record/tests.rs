use iono_time::{DAY, HOUR};

use super::*;

const NIGHTLY: Option<Duration> = Some(Duration::from_secs(DAY));

pub(crate) fn begun(folder: &str, previous: Option<&Run>, last_commit: u64, day: u64) -> Run {
    Run::begin(folder.to_owned(), previous, None, last_commit, day * DAY)
}

pub(crate) fn finished(run: Run, after_commit: u64) -> Run {
    let time = run.began_at + HOUR;
    run.finish(RunEnd { time, chain_time: time, after_commit, objects: 1, bytes: 1, failed: 0 })
}

pub(crate) fn change_of(run: &Run) -> Change {
    Change::Put(name_of(&run.folder), run.to_object(run.began_at))
}

#[test]
fn a_nightly_backup_is_overdue_27_hours_after_its_last_finished_run() {
    let first = Run::begin("backup/".to_owned(), None, NIGHTLY, 0, 0);
    let done = finished(first.clone(), 5);
    let hanging = begun("backup/", Some(&done), 6, 1);
    let unscheduled = begun("backup/", None, 0, 0);
    for (run, hour, expected) in [
        (&first, 27, false),
        (&first, 28, true),
        (&done, 28, false),
        (&done, 29, true),
        (&hanging, 29, true),
        (&unscheduled, 1_000, false),
    ] {
        assert_eq!(run.overdue(hour * HOUR).is_some(), expected, "{run:?} at hour {hour}");
    }
}

#[test]
fn a_restore_goes_back_before_unfinished_runs_unless_that_loses_more() {
    let first = begun("backup/web/", None, 1, 1);
    let whole = finished(first.clone(), 4);
    let killed = begun("backup/web/", Some(&whole), 5, 2);
    let killed_again = begun("backup/web/", Some(&killed), 8, 3);
    let earlier_other = finished(begun("backup/db/", None, 0, 0), 1);
    let later_other = finished(begun("backup/db/", None, 9, 4), 11);
    for (runs, earliest_day, expected) in [
        (vec![whole], 0, None),
        (vec![first], 0, None),
        (vec![killed.clone()], 0, Some(5)),
        (vec![killed_again], 0, Some(5)),
        (vec![killed.clone()], 3, None),
        (vec![earlier_other, killed.clone()], 0, Some(5)),
        (vec![later_other, killed], 0, None),
    ] {
        assert_eq!(last_whole_commit(&runs, earliest_day * DAY), expected, "{runs:?}");
    }
}

#[test]
fn a_snapshot_that_states_a_record_again_is_no_run() {
    let run = begun("backup/", None, 0, 1);
    let clock = Change::Put(clock::name(), Object::empty(0));
    let file = Change::Put(ObjectName::new("backup", "a").unwrap(), Object::empty(0));
    assert_eq!(Run::of_commit(&[change_of(&run), clock]).as_ref(), Some(&run));
    assert_eq!(Run::of_commit(&[change_of(&run), file]), None);
}
