use iono_rounds::NodeSet;

use super::*;

/// The tally of four nodes on a total of 100.
fn tally_of(totals: &[u128]) -> Tally {
    let vote = |(voter, total): (usize, &u128)| Vote { voter, total: *total, signature: Signature::ZERO };
    tally(4, 100, totals.iter().enumerate().map(vote).collect())
}

#[test]
fn three_of_four_nodes_sign_a_total() {
    let Tally::Signed(signatures) = tally_of(&[100, 0, 100, 100]) else { panic!("a quorum has signed") };
    assert_eq!(signatures.signers, NodeSet::from_iter([0, 2, 3]));
}

#[test]
fn without_a_quorum_a_node_asks_for_what_a_quorum_has_counted() {
    assert_eq!(tally_of(&[100, 0, 100, 80]), Tally::AskFor(80));
    assert_eq!(tally_of(&[100, 70, 80]), Tally::AskFor(70));
    assert_eq!(tally_of(&[100, 100]), Tally::TooFewVotes);
}

#[test]
fn votes_never_raise_the_total() {
    assert_eq!(tally_of(&[100, 500, 500, 500]), Tally::AskFor(100));
}
