use iono_time::days;

use super::*;
use crate::fixtures::DAY;

fn day(number: u64) -> Timestamp {
    Timestamp::EPOCH + days(number)
}

#[test]
fn a_notice_and_the_holders_week_add_up_to_the_undo_time() {
    assert!(!needs_notices(UndoTime::default()));
    assert_eq!(notice_period(UndoTime { days: 30, ..UndoTime::default() }), 23 * DAY);
}

#[test]
fn a_longer_undo_time_does_not_reach_what_was_freed_before() {
    let month = with_days(UndoTime::default(), 30, day(100));
    let year = with_days(month, 365, day(200));
    let fortnight = with_days(year, 14, day(300));
    for (time, today, earliest_day) in [
        (UndoTime::default(), 100, 93),
        (month, 101, 94),
        (month, 120, 100),
        (month, 140, 110),
        (year, 250, 177),
        (fortnight, 300, 286),
        (UndoTime { is_locked: true, revision: day(140).as_secs(), ..month }, 500, 110),
    ] {
        assert_eq!(earliest_time(time, day(today)), day(earliest_day), "{time:?} on day {today}");
    }
}

#[test]
fn only_an_unused_slice_with_a_due_notice_is_freed() {
    let [new, waiting, due, in_use] = [1, 2, 3, 4].map(B256::repeat_byte);
    let notices = [
        Notice { slice: waiting, is_due: false },
        Notice { slice: due, is_due: true },
        Notice { slice: in_use, is_due: true },
    ];
    let expected = Upkeep { give: vec![new], withdraw: vec![in_use], free: vec![due] };
    assert_eq!(Upkeep::of(&notices, BTreeSet::from([new, waiting, due])), expected);
}
