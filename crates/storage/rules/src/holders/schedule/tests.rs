use super::*;
use crate::fixtures::providers;

const AUDIT_INTERVAL: Duration = Duration::from_secs(3_600);
const CYCLE_INTERVAL: Duration = Duration::from_secs(600);
const SECOND: Duration = Duration::from_secs(1);

fn visit(verdict: Option<AuditResult>) -> Visit {
    Visit { provider: ProviderId(1), verdict, earns_rent: false, has_journal: true }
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
    schedule.note_repair(providers([1, 2]));
    for (result, are_due) in [
        (None, false),
        (Some(AuditResult::Unanswered), false),
        (Some(AuditResult::Passed), true),
        (Some(AuditResult::Failed), true),
    ] {
        let visits = [visit(None), visit(result)];
        assert_eq!(schedule.is_repair_due(&providers([1, 2]), &visits), are_due, "{result:?}");
        assert_eq!(are_releases_due(false, &visits), are_due, "{result:?}");
        assert!(are_releases_due(true, &visits), "{result:?}");
    }
}

#[test]
fn a_repair_begins_anew_with_other_holders_or_after_a_failed_audit() {
    let mut schedule = Schedule::new(AUDIT_INTERVAL, CYCLE_INTERVAL);
    schedule.note_repair(providers([1, 2]));
    assert!(schedule.is_repair_due(&providers([1]), &[]));
    assert!(schedule.has_new_losses(&providers([1]), &[]));
    assert!(schedule.has_new_losses(&providers([1, 2]), &[visit(Some(AuditResult::Failed))]));
    assert!(!schedule.has_new_losses(&providers([1, 2]), &[visit(Some(AuditResult::Passed))]));
}

#[test]
fn a_silent_holder_has_returned_when_it_passes_its_audit() {
    assert!(has_any_returned(&providers([1]), &[visit(Some(AuditResult::Passed))]));
    assert!(!has_any_returned(&providers([1]), &[visit(Some(AuditResult::Unanswered))]));
    assert!(!has_any_returned(&providers([2]), &[visit(Some(AuditResult::Passed))]));
}
