use super::Verdict::{Failed, Passed, Unanswered};
use super::*;
use crate::member::fixtures::holder;

const SILENCE_SECONDS: u64 = 60;

/// A holder that has taken the vault, after audits with these verdicts, one a second.
fn after(audits: &[(usize, Verdict)]) -> Member {
    let mut member = holder();
    let verdicts = audits.iter().flat_map(|(count, verdict)| vec![*verdict; *count]);
    for (unix_now, verdict) in (0..).zip(verdicts) {
        member.owes_audit = true;
        member.note_verdict(verdict, unix_now, SILENCE_SECONDS);
    }
    member
}

#[test]
fn passing_between_failed_audits_does_not_save_a_holder() {
    assert_eq!(after(&[(2, Failed), (1, Passed), (1, Failed)]).health(), HolderHealth::Failed);
    assert_eq!(after(&[(2, Failed), (24, Passed), (1, Failed)]).health(), HolderHealth::Healthy);
}

#[test]
fn a_failed_holder_that_nobody_could_replace_counts_again_after_two_days() {
    assert_eq!(after(&[(100, Failed), (48, Passed)]).health(), HolderHealth::Healthy);
}

#[test]
fn unanswered_audits_stay_due_and_count_from_the_first() {
    let member = after(&[(1, Passed), (10, Unanswered)]);
    assert_eq!(member.health(), HolderHealth::Unreachable);
    assert_eq!(member.unreachable_since, Some(1));
    assert!(member.owes_audit);
}

#[test]
fn heartbeats_do_not_save_a_holder_that_leaves_its_audit_unanswered() {
    let mut member = after(&[(1, Unanswered)]);
    for unix_now in 1..=2 * SILENCE_SECONDS {
        member.note_heartbeat(0);
        member.note_verdict(Unanswered, unix_now, SILENCE_SECONDS);
    }
    assert_eq!(member.health(), HolderHealth::Silent);
    assert_eq!(member.penalty, PENALTY);
}

#[test]
fn an_answer_leaves_nothing_of_unanswered_audits() {
    let member = after(&[(10, Unanswered), (1, Passed)]);
    assert_eq!(member.health(), HolderHealth::Healthy);
    assert_eq!(member.penalty, 0);
    assert!(!member.owes_audit);
}

#[test]
fn the_worst_finding_decides_the_health() {
    let mismatches = |mismatches| Traffic { mismatches, ..Traffic::default() };
    for (member, health) in [
        (holder(), HolderHealth::Healthy),
        (Member { penalty: TOLERATED_PENALTY, traffic: mismatches(2), ..holder() }, HolderHealth::Healthy),
        (Member { prices: None, ..holder() }, HolderHealth::Unreachable),
        (Member { unreachable_since: Some(0), ..holder() }, HolderHealth::Unreachable),
        (Member { is_too_expensive: true, unreachable_since: Some(0), ..holder() }, HolderHealth::Leaving),
        (Member { is_surplus: true, ..holder() }, HolderHealth::Leaving),
        (Member { is_silent: true, is_surplus: true, ..holder() }, HolderHealth::Silent),
        (Member { penalty: TOLERATED_PENALTY + 1, is_silent: true, ..holder() }, HolderHealth::Failed),
        (Member { traffic: mismatches(3), ..holder() }, HolderHealth::Failed),
        (Member { has_closed_channel: true, ..holder() }, HolderHealth::Failed),
    ] {
        assert_eq!(member.health(), health, "{member:?}");
    }
}

#[test]
fn an_excuse_lets_the_silence_begin_anew() {
    let mut member = after(&[(1, Unanswered)]);
    member.excuse(50);
    member.note_no_answer(50 + SILENCE_SECONDS - 1, SILENCE_SECONDS);
    assert_eq!(member.health(), HolderHealth::Unreachable);
    member.note_no_answer(50 + SILENCE_SECONDS, SILENCE_SECONDS);
    assert_eq!(member.health(), HolderHealth::Silent);
}
