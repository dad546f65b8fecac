use alloy_primitives::B256;

use super::*;

/// This machine has seven commits.
fn comparison(agreeing_lengths: &[u64], conflicting: usize) -> Comparison {
    Comparison {
        answered: agreeing_lengths.len() + conflicting,
        agreeing_lengths: agreeing_lengths.to_vec(),
        conflicting,
        local_length: 7,
        has_seen_commit: true,
    }
}

#[test]
fn forks_and_rollbacks_are_told_from_holders_that_lag() {
    for (comparison, verdict) in [
        (comparison(&[7, 7, 7], 0), JournalDecision::Accepted),
        (comparison(&[3, 9], 0), JournalDecision::Accepted),
        (comparison(&[], 0), JournalDecision::Accepted),
        (comparison(&[7, 7], 2), JournalDecision::Accepted),
        (comparison(&[7], 2), JournalDecision::Forked),
        (comparison(&[7; 8], 3), JournalDecision::Forked),
        (comparison(&[6, 6, 6], 0), JournalDecision::RolledBack),
        (Comparison { has_seen_commit: false, ..comparison(&[9], 0) }, JournalDecision::RolledBack),
        (Comparison { has_seen_commit: false, ..comparison(&[], 0) }, JournalDecision::Accepted),
        (Comparison { answered: 1, ..comparison(&[], 0) }, JournalDecision::RolledBack),
    ] {
        assert_eq!(comparison.verdict(), verdict, "{comparison:?}");
    }
}

#[test]
fn more_holders_outweigh_more_commits() {
    let head = |number| Head { number, hash: B256::ZERO };
    let announced = [head(5), head(5), head(9), head(8)];
    assert!(support(head(5), &announced) > support(head(9), &announced));
    assert!(support(head(9), &announced) > support(head(8), &announced));
}

#[test]
fn a_commit_is_next_only_on_the_very_head() {
    let head = |number, byte| Head { number, hash: B256::repeat_byte(byte) };
    for (previous, place) in [
        (head(7, 1), Place::Next),
        (head(7, 2), Place::Taken),
        (head(6, 1), Place::Taken),
        (head(8, 1), Place::Gap),
    ] {
        assert_eq!(Place::of(previous, head(7, 1)), place, "{previous:?}");
    }
}

#[test]
fn a_new_index_waits_for_silent_holders_that_may_have_the_last_commit() {
    for (what, members, silent, may_skip_silent, needed) in [
        ("all is well", 5, 0, false, 3),
        ("two stale holders and three new ones are too few", 8, 3, false, 6),
        ("the index has followed the journal", 5, 3, true, 1),
        ("nobody is left", 3, 3, true, 1),
    ] {
        assert_eq!(
            CatchUp { members, silent, may_skip_silent, write_quorum: 3 }.needed_journals(),
            needed,
            "{what}"
        );
    }
}

#[test]
fn a_holder_that_has_lost_its_disk_is_no_witness_while_others_are_away() {
    let rule = CatchUp { members: 5, silent: 0, may_skip_silent: false, write_quorum: 3 };
    for (what, number, is_own_choice, answering, counts) in [
        ("it has a journal", 1, false, 3, true),
        ("it may have lost one", 0, false, 3, false),
        ("it is new", 0, true, 3, true),
        ("nobody is left to wait for", 0, false, 5, true),
    ] {
        assert_eq!(
            rule.counts(Head { number, hash: B256::ZERO }, is_own_choice, answering),
            counts,
            "{what}"
        );
    }
}

#[test]
fn of_equal_journals_the_least_trimmed_is_read_first() {
    let head = |number| Head { number, hash: B256::ZERO };
    let announced = [head(9), head(9), head(7)];
    assert!(reading_order(head(9), 0, &announced) < reading_order(head(9), 5, &announced));
    assert!(reading_order(head(9), 5, &announced) < reading_order(head(7), 0, &announced));
}

#[test]
fn only_a_commit_that_was_never_acknowledged_counts_as_unsent() {
    let head = |number| Head { number, hash: B256::ZERO };
    for (members, announced, is_unsent) in [
        (6, [7, 7, 7, 2], true),
        (7, [7, 7, 7, 2], false),
        (6, [7, 7, 7, 0], false),
        (4, [7, 7, 7, 8], false),
        (4, [7, 7, 2, 2], false),
    ] {
        let rule = CatchUp { members, silent: 0, may_skip_silent: true, write_quorum: 3 };
        assert_eq!(rule.is_unsent(head(7), &announced.map(head)), is_unsent, "{announced:?} of {members}");
    }
}

#[test]
fn a_write_shares_a_holder_with_every_other_write_and_every_read() {
    assert_eq!([3, 5, 6, 7, 8].map(|holders| majority(holders, 3)), [3, 3, 4, 4, 5]);
    for write_quorum in 3..=7 {
        for members in write_quorum..30 {
            let writers = majority(members, write_quorum);
            let rule = CatchUp { members, silent: 0, may_skip_silent: false, write_quorum };
            assert!(2 * writers > members && writers + rule.needed_journals() > members, "{rule:?}");
        }
    }
}

#[test]
fn an_index_keeps_the_journal_of_a_majority_against_a_fork() {
    let rule = |members| CatchUp { members, silent: 0, may_skip_silent: false, write_quorum: 3 };
    let fork = Support { holders: 3, commits: 9 };
    assert_eq!([5, 6, 7].map(|members| rule(members).yields_to(&fork)), [true, true, false]);
    for (journals_read, proven_forks, expected) in [(5, 0, true), (4, 0, false), (4, 3, true), (3, 3, false)]
    {
        assert_eq!(
            rule(7).is_complete(journals_read, proven_forks),
            expected,
            "{journals_read}, {proven_forks}"
        );
    }
}

#[test]
fn a_wiped_holder_counts_in_no_read_quorum_while_others_are_away() {
    let head = |number| Head { number, hash: B256::ZERO };
    for (announced, holders, expected) in [([7, 7, 8], 5, 3), ([7, 7, 0], 5, 2), ([0, 0, 0], 3, 3)] {
        assert_eq!(witnesses(&announced.map(head), holders), expected, "{announced:?} of {holders}");
    }
}

#[test]
fn a_commit_is_unacknowledged_if_too_few_holders_could_have_it() {
    let rule = CatchUp { members: 5, silent: 0, may_skip_silent: true, write_quorum: 3 };
    let at = |number| Head { number, ..Head::default() };
    assert!(rule.is_unacknowledged(5, &[4, 4, 4, 5, 5].map(at)));
    assert!(rule.is_unacknowledged(6, &[4, 4, 4, 5, 7].map(at)));
    assert!(!rule.is_unacknowledged(5, &[4, 4, 5].map(at)));
    assert!(!rule.is_unacknowledged(5, &[0, 4, 4, 5, 5].map(at)));
}
