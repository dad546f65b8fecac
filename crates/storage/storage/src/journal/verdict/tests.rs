use alloy::primitives::B256;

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
        (comparison(&[7, 7, 7], 0), Verdict::Accepted),
        (comparison(&[3, 9], 0), Verdict::Accepted),
        (comparison(&[], 0), Verdict::Accepted),
        (comparison(&[7, 7], 2), Verdict::Accepted),
        (comparison(&[7], 2), Verdict::Forked),
        (comparison(&[7; 8], 3), Verdict::Forked),
        (comparison(&[6, 6, 6], 0), Verdict::RolledBack),
        (Comparison { has_seen_commit: false, ..comparison(&[9], 0) }, Verdict::RolledBack),
        (Comparison { has_seen_commit: false, ..comparison(&[], 0) }, Verdict::Accepted),
        (Comparison { answered: 1, ..comparison(&[], 0) }, Verdict::RolledBack),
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
