use super::*;
use crate::verdict::Verdict;

const AUDIT_INTERVAL: Duration = Duration::from_secs(3_600);
const CYCLE_INTERVAL: Duration = Duration::from_secs(600);
const SECOND: Duration = Duration::from_secs(1);

fn visit(verdict: Option<Verdict>) -> Visit {
    Visit { provider: 1, verdict, earns_rent: false, has_journal: true }
}

#[test]
fn audits_and_cycles_are_due_at_first_and_after_their_intervals() {
    let start = Instant::now();
    let mut schedule = Schedule::new(AUDIT_INTERVAL, CYCLE_INTERVAL);
    assert!(schedule.are_audits_due(start));
    assert!(schedule.is_cycle_due(start));

    schedule.note_audits(start);
    schedule.note_cycle(start);
    assert!(!schedule.is_cycle_due(start + CYCLE_INTERVAL - SECOND));
    assert!(schedule.is_cycle_due(start + CYCLE_INTERVAL));
    assert!(!schedule.are_audits_due(start + AUDIT_INTERVAL - SECOND));
    assert!(schedule.are_audits_due(start + AUDIT_INTERVAL));

    schedule.make_audits_due();
    assert!(schedule.are_audits_due(start));
}

#[test]
fn repairs_and_releases_follow_a_late_answer() {
    let mut schedule = Schedule::new(AUDIT_INTERVAL, CYCLE_INTERVAL);
    schedule.note_repair(vec![1, 2], SECOND);
    for (verdict, are_due) in [
        (None, false),
        (Some(Verdict::Unanswered), false),
        (Some(Verdict::Passed), true),
        (Some(Verdict::Failed), true),
    ] {
        let visits = [visit(None), visit(verdict)];
        assert_eq!(schedule.is_repair_due(&[1, 2], &visits), are_due, "{verdict:?}");
        assert_eq!(are_releases_due(false, &visits), are_due, "{verdict:?}");
        assert!(are_releases_due(true, &visits), "{verdict:?}");
    }
}

#[test]
fn a_repair_is_due_with_other_holders_or_if_it_ran_out_of_time() {
    for (counted_now, duration, is_due) in
        [(vec![1, 2], SECOND, false), (vec![1], SECOND, true), (vec![1, 2], MAX_REPAIR_TIME, true)]
    {
        let mut schedule = Schedule::new(AUDIT_INTERVAL, CYCLE_INTERVAL);
        schedule.note_repair(vec![1, 2], duration);
        assert_eq!(schedule.is_repair_due(&counted_now, &[]), is_due, "{counted_now:?} after {duration:?}");
    }
}
