use std::time::Duration;

use alloy_primitives::B256;
use iono_storage_api::{Code, ServiceError};

use super::*;
use crate::holders::AuditResult::{Failed, Passed, Unanswered};
use crate::holders::fixtures::{NOW, attempt, holder};

#[test]
fn only_a_holder_that_owes_an_audit_is_audited() {
    let owing = Member { owes_audit: true, ..holder() };
    assert!(!is_audit_due(&holder(), false, NOW));
    assert!(is_audit_due(&owing, true, NOW));
    assert!(is_audit_due(&owing, false, NOW), "it was away in the audit round");
}

#[test]
fn a_silent_holder_is_asked_again_soon_unless_its_attempts_are_slow() {
    for (what, is_silent, attempt_seconds, seconds_later, is_audit_round, is_due) in [
        ("it still counts", false, 600, 60, false, true),
        ("a quick attempt", true, 1, 60, false, true),
        ("within the pause", true, 15, 149, false, false),
        ("after the pause", true, 15, 150, false, true),
        ("a very slow attempt", true, 600, 3_000, false, false),
        ("an audit round asks all", true, 600, 3_000, true, true),
    ] {
        let mut member =
            Member { owes_audit: true, unreachable_since: Some(Timestamp::EPOCH), is_silent, ..holder() };
        member.notes.open_audit = Some(attempt(attempt_seconds));
        assert_eq!(
            is_audit_due(&member, is_audit_round, NOW + Duration::from_secs(seconds_later)),
            is_due,
            "{what}"
        );
    }
}

#[test]
fn a_late_answer_passes_and_earns_no_rent() {
    let earlier = attempt(1);
    for (what, push, proofs, repeated, verdict, earns_rent) in [
        ("in time", Push::Taken, Passed, None, Passed, true),
        ("late", Push::Taken, Passed, Some(&earlier), Passed, false),
        ("late and false", Push::Taken, Failed, Some(&earlier), Failed, false),
        ("false", Push::Taken, Failed, None, Failed, false),
        ("no answer", Push::Taken, Unanswered, None, Unanswered, false),
        ("unpaid, and has its data", Push::Excused, Passed, None, Passed, true),
        ("refuses commits, and has its data", Push::Refused, Passed, None, Failed, false),
        ("has a commit that was left behind", Push::Forked, Passed, None, Passed, true),
        ("refuses commits, then is silent", Push::Refused, Unanswered, None, Failed, false),
    ] {
        let visit = Visit::after_audit(ProviderId(1), push, proofs, repeated);
        assert_eq!(visit.verdict, Some(verdict), "{what}");
        assert_eq!(visit.earns_rent, earns_rent, "{what}");
    }
}

#[test]
fn only_an_unpaid_holder_may_refuse_commits() {
    for (answer, calls_vault_unpaid, push) in [
        (Ok(()), true, Push::Taken),
        (Err(Code::Unpaid), true, Push::Excused),
        (Err(Code::Unavailable), true, Push::Excused),
        (Err(Code::Unavailable), false, Push::Unanswered),
        (Err(Code::Unpaid), false, Push::Refused),
        (Err(Code::Invalid), false, Push::Refused),
        (Err(Code::Conflict), false, Push::Forked),
    ] {
        assert_eq!(Push::of_answer(&answer.map_err(|code| code.because("")), calls_vault_unpaid), push);
    }
}

#[test]
fn a_holder_that_is_unpaid_only_while_it_is_audited_fails() {
    let mut member = holder();
    let error: Result<(), ServiceError> = Err(Code::Unpaid.because("so it says"));
    let audit = |member: &mut Member| {
        let verdict = Push::of_answer(&error, member.has_excuse(true)).verdict();
        member.note_audit_result(verdict, attempt(1));
        verdict
    };
    for _ in 0..3 {
        assert_eq!(audit(&mut member), Passed);
        member.end_excuse();
        member.note_audit_result(Unanswered, attempt(1));
        assert!(is_audit_due(&member, false, NOW));
        assert_eq!(audit(&mut member), Failed);
    }
    assert!(!member.health().counts());
}

#[test]
fn a_holder_is_asked_only_for_a_commit_that_it_has_to_have() {
    for (chosen, last_dispensable, last, expected) in [
        (5, 0, 9, Some(5)),
        (5, 0, 3, Some(3)),
        (5, 0, 0, None),
        (5, 6, 9, Some(7)),
        (6, 6, 9, Some(9)),
        (8, 6, 4, None),
    ] {
        assert_eq!(commit_to_show(chosen, last_dispensable, last), expected, "{chosen} of {last}");
    }
}

#[test]
fn only_a_refusal_excuses_a_short_journal() {
    let head = |number| Head { number, hash: B256::ZERO };
    for (push, holders_last, audited_last) in [
        (Push::Taken, 7, 9),
        (Push::Unanswered, 7, 9),
        (Push::Excused, 7, 7),
        (Push::Refused, 7, 7),
        (Push::Refused, 12, 9),
    ] {
        assert_eq!(push.head_to_audit(head(9), head(holders_last)), head(audited_last), "{push:?}");
    }
}

#[test]
fn a_large_holder_may_admit_a_few_bad_sectors() {
    for (lost_copies, all_copies, verdict) in
        [(0, 0, Passed), (1, 99_999, Failed), (36, 3_600_000, Passed), (37, 3_600_000, Failed)]
    {
        assert_eq!(judge_admitted_loss(lost_copies, all_copies), verdict, "{lost_copies} of {all_copies}");
    }
}
