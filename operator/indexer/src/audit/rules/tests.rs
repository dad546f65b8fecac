use std::time::Duration;

use alloy::primitives::B256;
use iono_storage_api::Code;

use super::*;
use crate::member::fixtures::holder;
use crate::verdict::Verdict::{Failed, Passed, Unanswered};

fn open_audit(began_at: Instant, attempt_seconds: u64) -> OpenAudit {
    OpenAudit::after_attempt(Questions::random(0), began_at, began_at + Duration::from_secs(attempt_seconds))
}

#[test]
fn only_a_holder_that_owes_an_audit_is_audited() {
    let owing = Member { owes_audit: true, ..holder() };
    assert!(!is_audit_due(&holder(), None, false, Instant::now()));
    assert!(is_audit_due(&owing, None, true, Instant::now()));
    assert!(is_audit_due(&owing, None, false, Instant::now()), "it was away in the audit round");
}

#[test]
fn a_silent_holder_is_asked_again_soon_unless_its_attempts_are_slow() {
    let began_at = Instant::now();
    for (what, is_silent, attempt_seconds, seconds_later, is_audit_round, is_due) in [
        ("it still counts", false, 600, 60, false, true),
        ("a quick attempt", true, 1, 60, false, true),
        ("within the pause", true, 15, 149, false, false),
        ("after the pause", true, 15, 150, false, true),
        ("a very slow attempt", true, 600, 3_000, false, false),
        ("an audit round asks all", true, 600, 3_000, true, true),
    ] {
        let member = Member { owes_audit: true, unreachable_since: Some(0), is_silent, ..holder() };
        let audit = open_audit(began_at, attempt_seconds);
        let now = began_at + Duration::from_secs(attempt_seconds + seconds_later);
        assert_eq!(is_audit_due(&member, Some(&audit), is_audit_round, now), is_due, "{what}");
    }
}

#[test]
fn a_late_answer_passes_and_earns_no_rent() {
    let earlier = open_audit(Instant::now(), 1);
    for (what, push, proofs, repeated, verdict, earns_rent) in [
        ("in time", Push::Taken, Passed, None, Passed, true),
        ("late", Push::Taken, Passed, Some(&earlier), Passed, false),
        ("late and false", Push::Taken, Failed, Some(&earlier), Failed, false),
        ("false", Push::Taken, Failed, None, Failed, false),
        ("no answer", Push::Taken, Unanswered, None, Unanswered, false),
        ("unpaid, and has its data", Push::Excused, Passed, None, Passed, true),
        ("refuses commits, and has its data", Push::Refused, Passed, None, Failed, true),
        ("refuses commits, then is silent", Push::Refused, Unanswered, None, Failed, false),
    ] {
        let visit = Visit::after_audit(1, push, proofs, repeated);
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
        (Err(Code::Conflict), false, Push::Refused),
    ] {
        assert_eq!(Push::of_answer(&answer.map_err(|code| code.because("")), calls_vault_unpaid), push);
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
fn holders_are_excused_only_if_no_audit_is_answered() {
    let audited = |proofs| Visit::after_audit(1, Push::Taken, proofs, None);
    assert!(are_all_unanswered(&[audited(Unanswered), audited(Unanswered)]));
    assert!(!are_all_unanswered(&[audited(Unanswered), audited(Failed)]));
    // In the rounds that repeat one holder's audit, the others owe none.
    assert!(!are_all_unanswered(&[audited(Unanswered), Visit::without_audit(2, Push::Taken)]));
}
