//! The five attacks of the paper, and those on the nodes' own lists.

use std::assert_matches;

use alloy_primitives::{B256, keccak256};
use iono_rounds::{Action, Body, Commit, Packet, Reveal, Salt};

use crate::group::{Group, false_salt, set};
use crate::keys::{WAIT, answer, commit_and_reveal, is_proof, output};

const HONEST: &[usize] = &[0, 1, 2];

/// SS-2. The caller knows the leader's salts and guesses the output. `FunctionBook` holds its money before reveals.
#[test]
fn attack_1_commits_do_not_show_the_output() {
    let mut group = Group::new(4).computed(&[0x1234_5678; 4]);
    group.is_lost = |message, _| message.body == Body::Close;
    group.settle();
    let sent: Vec<_> = (0..4).flat_map(|node| group.sent(node)).collect();
    let seen = postcard::to_vec(&sent).unwrap();
    let guess = answer(0x1234_5678);
    let commit = group.commit(1).unwrap();
    let key = group.setups[1].keys[1];
    let app_salt = group.salts(0)[0].salt;
    for word in seen.windows(32) {
        assert!(word != &guess.output[..] && word != guess.hash().as_slice());
        assert_ne!(Commit::new(key, app_salt, B256::from_slice(word), &guess), commit);
    }
    group.is_lost = |_, _| false;
    group.end();
    assert_eq!(Commit::new(key, app_salt, group.reveal(1).unwrap().node_salt, &guess), commit);
}

/// SS-2
#[test]
fn attack_2_a_false_salt_replaces_the_leader_at_once() {
    let mut group = Group::new(4).playing(&[0]).computed(&[7; 4]);
    group.send(0, &[3], Body::Salt(false_salt(4, 3)));
    group.settle();
    assert!(group.has_complained(3));
    assert_eq!(keccak256(group.salts(1)[2].salt), group.commit(3).unwrap().app_salt);
    assert_eq!(group.end().report.paid, set(&[1, 2, 3]));
}

/// SS-2
#[test]
fn attack_3_a_copy_is_unpaid() {
    let mut group = Group::new(4).playing(&[3]).computed(&[7; 3]);
    group.settle();
    group.send(3, HONEST, Body::Commit(group.commit(0).unwrap()));
    group.settle();
    let seen = group.reveal(0).unwrap();
    let commitment = seen.commit(group.setups[3].keys[3]).commitment;
    assert_ne!(commitment, seen.commitment);
    group.send(3, HONEST, Body::Reveal(Reveal { commitment, ..seen }));
    let report = group.end().report;
    assert_eq!((report.revealed, report.paid), (set(&[0, 1, 2, 3]), set(HONEST)));
}

/// SS-2
#[test]
fn attack_4_a_node_that_stalls_is_unpaid() {
    let mut group = Group::new(4).playing(&[3]).computed(&[7; 3]);
    group.send(3, HONEST, commit_and_reveal(&group.setups[3], answer(7)).0);
    let outcome = group.end();
    assert_eq!((outcome.output, outcome.report.paid), (output(7), set(HONEST)));
    assert_eq!(group.now, WAIT * 2);
    assert!(group.proofs(0).is_empty());
}

/// SS-2
#[test]
fn attack_5_a_reveal_that_does_not_match_is_proved() {
    let mut group = Group::new(4).playing(&[3]).computed(&[7; 3]);
    let (commit, reveal) = commit_and_reveal(&group.setups[3], answer(8));
    let lie = Body::Reveal(Reveal { answer: answer(7), ..reveal });
    group.send(3, HONEST, commit);
    group.send(3, &[0, 0, 1], lie.clone());
    assert_eq!(group.end().report.revealed, set(HONEST));
    assert!(is_proof(group.setups[3].keys[3], &lie));
    // Node 2 sees it only after the end.
    group.send(3, HONEST, lie.clone());
    group.settle();
    assert!((0..3).all(|node| group.proofs(node) == [&group.signed(3, lie.clone())]));
}

#[test]
fn leaders_that_withhold_salts_cost_nobody_its_pay() {
    let honest = [3, 4, 5, 6, 7, 8, 9];
    let mut group = Group::new(10).playing(&[0, 1, 2]).computed(&[7; 10]);
    for to in 3..7 {
        group.send(
            0,
            &[to],
            Body::Salt(Salt { hashes: vec![keccak256(B256::ZERO); 10], to, salt: B256::ZERO }),
        );
    }
    for liar in 0..3 {
        group.send(liar, &honest, commit_and_reveal(&group.setups[liar], answer(7)).0);
    }
    assert_eq!(group.end().report.paid, set(&honest));
}

#[test]
fn a_slow_node_does_not_help_a_copy() {
    let mut group = Group::new(4).playing(&[3]).computed(&[7; 2]);
    group.send(3, &[0, 2], commit_and_reveal(&group.setups[3], answer(0)).0);
    group.send(3, &[0], Body::Close);
    group.pass(WAIT * 3);
    assert!(group.has_closed(0));
    assert_eq!(group.reveal(0), None, "node 1 would list a copy, and only one list would show it");
}

#[test]
fn two_reveals_exclude_a_node() {
    let mut group = Group::new(4).playing(&[3]).computed(&[7; 3]);
    for (to, value) in [(0, 7), (1, 8), (2, 9)] {
        group.send(3, &[to], Body::Reveal(commit_and_reveal(&group.setups[3], answer(value)).1));
    }
    assert_eq!(group.end().report.revealed, set(HONEST));
}

#[test]
fn a_forged_complaint_replaces_no_leader() {
    let mut group = Group::new(4).playing(&[0, 3]);
    let signature = group.signed(3, Body::Salt(false_salt(4, 3))).signature;
    group.send(3, &[1], Body::Complaint { leader: 0, salt: false_salt(4, 3), signature });
    group.settle();
    assert!(group.salts(1).is_empty());
}

#[test]
fn a_long_false_salt_is_not_passed_on() {
    let mut group = Group::new(4).playing(&[0]);
    group.send(0, &[3], Body::Salt(false_salt(1_000, 3)));
    group.settle();
    assert!(!group.has_complained(3));
}

#[test]
fn many_requests_for_the_outcome_get_one_answer() {
    let mut group = Group::new(4).computed(&[7; 4]);
    group.end();
    group.pass(WAIT);
    group.actions.clear();
    for _ in 0..20 {
        group.send(3, &[0], Body::Close);
        group.settle();
    }
    assert_matches!(group.actions[..], [(0, Action::Send(3, Packet::Outcome(_)))]);
}
