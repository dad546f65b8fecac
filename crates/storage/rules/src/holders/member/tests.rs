use super::AuditResult::{Failed, Passed, Unanswered};
use super::*;
use crate::holders::fixtures::{attempt, holder};

/// A holder that has taken the vault, after audit rounds with these verdicts.
fn after(audits: &[(usize, AuditResult)]) -> Member {
    let mut member = holder();
    for result in audits.iter().flat_map(|(count, result)| vec![*result; *count]) {
        member.owe_audit();
        member.note_audit_result(result, attempt(1));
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
fn stalling_until_the_next_audit_saves_no_penalty() {
    let mut member = after(&[(2, Unanswered)]);
    while member.owes_audit {
        member.note_audit_result(Failed, attempt(1));
    }
    assert_eq!(member.penalty, after(&[(2, Failed)]).penalty);
}

#[test]
fn an_answer_leaves_nothing_of_unanswered_audits() {
    let mut member = after(&[(1, Unanswered)]);
    assert!(member.owes_audit);
    member.note_audit_result(Passed, attempt(1));
    assert_eq!(member.notes.open_audit, None);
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
        (Member { unreachable_since: Some(Timestamp::EPOCH), ..holder() }, HolderHealth::Unreachable),
        (
            Member { is_too_expensive: true, unreachable_since: Some(Timestamp::EPOCH), ..holder() },
            HolderHealth::Leaving,
        ),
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
fn a_members_record_of_the_first_version_is_read() {
    let first_fields = [1, 0];
    let account = encode(&Account::default()).split_off(1);
    // No prices, 5 bytes, 6 free bytes, no traffic, unreachable since 7, silent, owing an audit, and 24 points.
    let last_fields = [0, 0, 5, 6, 0, 0, 0, 0, 1, 7, 1, 1, 0, 0, 0, 24];
    let record = [&first_fields[..], &account, &last_fields].concat();
    let member = Member::decode(&record).unwrap();
    assert!(member.bytes == 5 && member.penalty == 24 && member.is_awaited(), "{member:?}");
    assert!(Member::decode(&record[..record.len() - 1]).is_err());
}

#[test]
fn an_inventory_goes_on_in_each_round_until_the_list_ends_or_its_audits_are_used_up() {
    for (stretches, expected_audits) in [(1, 1), (3, 3), (200, 12)] {
        let mut member = Member { owes_audit: true, ..holder() };
        member.begin_inventory();
        let mut audits = 0;
        while member.owes_audit {
            assert!(member.holds_up_repairs());
            audits += 1;
            member.notes.listed_until = B256::repeat_byte(audits % stretches);
            member.note_audit_result(Passed, attempt(1));
        }
        assert_eq!(audits, expected_audits);
        assert!(!member.holds_up_repairs());
    }
}
