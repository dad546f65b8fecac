//! The twelve steps of the paper.

use std::collections::HashSet;
use std::time::Duration;

use alloy_primitives::{B256, keccak256};
use iono_rounds::{Action, Body, Deviation, NodeResult, Packet, Reveal, Rules, Status};

use crate::group::{CALL, Group, false_salt, set};
use crate::keys::{RULES, WAIT, answer, commit_and_reveal, output, setups};

fn ended(values: &[i64]) -> Group {
    let mut group = Group::new(values.len()).computed(values);
    group.end();
    group
}

/// SS-1
#[test]
fn step_01_the_leader_publishes_a_hash_for_each_node() {
    let group = ended(&[7; 4]);
    let salts = group.salts(0);
    assert_eq!(salts[0].hashes.iter().collect::<HashSet<_>>().len(), 4);
    assert!(salts.iter().all(|salt| salt.hashes == salts[0].hashes));
    assert!((1..4).all(|node| group.salts(node).is_empty()));
}

/// SS-1
#[test]
fn step_02_each_node_gets_only_its_salt() {
    let mut receivers = Vec::new();
    for (_, action) in ended(&[7; 4]).actions {
        if let Action::Send(to, Packet::Message(message)) = action
            && let Body::Salt(salt) = message.body
        {
            assert_eq!(keccak256(salt.salt), salt.hashes[to]);
            receivers.push(to);
        }
    }
    assert_eq!(receivers, [1, 2, 3]);
}

/// SS-1
#[test]
fn step_03_nodes_publish_the_hashes_of_their_own_salts() {
    let group = ended(&[7; 4]);
    let hashes: Vec<_> = (0..4).map(|node| group.commit(node).unwrap().node_salt).collect();
    assert_eq!(hashes.iter().collect::<HashSet<_>>().len(), 4);
    assert!((0..4).all(|node| keccak256(group.reveal(node).unwrap().node_salt) == hashes[node]));
}

/// SS-1
#[test]
fn step_04_a_node_commits_or_complains() {
    let group = ended(&[7; 4]);
    let Reveal { app_salt, node_salt, .. } = group.reveal(1).unwrap();
    let words = [group.setups[1].keys[1].into_word(), app_salt, node_salt, answer(7).hash()];
    assert_eq!(group.commit(1).unwrap().commitment, keccak256(words.map(|word| word.0).concat()));

    let mut group = Group::new(4).playing(&[0, 1]).computed(&[7; 4]);
    group.send(0, &[3], Body::Salt(false_salt(4, 3)));
    group.settle();
    assert!(group.has_complained(3));
    assert_eq!(group.commit(3), None);
}

/// SS-1
#[test]
fn step_05_the_list_closes_when_time_is_up_and_needs_a_quorum() {
    let mut group = Group::new(4).computed(&[7; 2]);
    group.pass(WAIT * 20);
    assert!(!group.has_closed(0));
    group.rounds[2].answer(answer(7));
    group.pass(WAIT * 7 / 8);
    assert!(!group.has_closed(0));
    group.pass(WAIT / 8);
    let listed: Vec<_> = (0..3).map(|node| group.commit(node).unwrap().entry()).chain([B256::ZERO]).collect();
    assert_eq!(group.reveal(0).unwrap().list, listed);
    assert_eq!(group.end().report.paid, set(&[0, 1, 2]));
}

/// SS-1
#[test]
fn step_06_the_salts_of_the_leader_are_opened() {
    let group = ended(&[7; 4]);
    let opened: Vec<_> = (0..4).map(|node| keccak256(group.reveal(node).unwrap().app_salt)).collect();
    assert_eq!(opened, group.salts(0)[0].hashes);
}

/// SS-1
#[test]
fn step_07_nodes_reveal_after_a_quorum_has_closed_or_are_unpaid() {
    let mut group = Group::new(4).computed(&[7; 4]);
    group.is_lost = |message, to| to == 3 && matches!(message.body, Body::Close | Body::Reveal(_));
    group.settle();
    assert!(group.has_closed(3) && group.reveal(3).is_none());
    assert_eq!(group.end().report.paid, set(&[0, 1, 2]));
}

/// SS-1
#[test]
fn step_08_the_output_is_saved_and_then_sent() {
    let group = ended(&[7; 4]);
    let reveal = group.signed(2, Body::Reveal(group.reveal(2).unwrap()));
    let place = |action: Action| group.actions.iter().position(|(_, done)| *done == action).unwrap();
    assert!(place(Action::Save(reveal.clone())) < place(Action::Broadcast(Packet::Message(reveal))));
    assert_eq!(group.reveal(2).unwrap().answer, answer(7));
    assert!(group.rounds.iter().all(|round| round.outcome().unwrap().output == output(7)));
}

/// SS-1, SS-5
#[test]
fn step_09_reveals_are_checked_and_median_usage_is_billed() {
    let mut group = Group::new(5).playing(&[4]);
    for (node, units) in [10, 30, 20, u32::MAX].into_iter().enumerate() {
        group.rounds[node].answer(NodeResult { units, requests: 2, ..answer(7) });
    }
    let (commit, reveal) = commit_and_reveal(&group.setups[4], answer(7));
    group.send(4, &[0, 1, 2, 3], commit);
    group.send(4, &[0, 1, 2, 3], Body::Reveal(Reveal { node_salt: B256::ZERO, ..reveal }));
    let report = group.end().report;
    assert_eq!((report.revealed, report.bill), (set(&[0, 1, 2, 3]), 220));
}

/// SS-1, SS-6
#[test]
fn step_10_more_than_two_thirds_of_all_nodes_set_the_result() {
    let outcome = Group::new(6).computed(&[7, 7, 7, 7, 7, 8]).end();
    assert_eq!((outcome.report.status, outcome.output), (Status::Ok, output(7)));

    let mut group = Group::new(6).computed(&[7, 7, 7, 7, 8, 8]);
    let outcome = group.end();
    assert_eq!((outcome.report.status, outcome.report.paid.count()), (Status::Disagreed, 6));
    assert!(outcome.output.is_empty() && group.now == Duration::ZERO);

    let rules = Rules { deviation: Some(Deviation::Absolute(2)), ..RULES };
    let outcome = Group::of(setups(4, rules)).computed(&[9, 7, 8, 90]).end();
    assert_eq!((outcome.output, outcome.report.paid), (output(8), set(&[0, 1, 2])));
}

/// SS-1
#[test]
fn step_11_the_minority_is_unpaid_but_not_slashed() {
    let mut group = Group::new(4).computed(&[7, 8, 7, 7]);
    let report = group.end().report;
    assert_eq!((report.revealed, report.paid), (set(&[0, 1, 2, 3]), set(&[0, 2, 3])));
    assert!((0..4).all(|node| group.proofs(node).is_empty()));
}

/// SS-1
#[test]
fn step_12_only_a_report_that_a_quorum_has_signed_pays() {
    let mut group = Group::new(4).computed(&[7; 4]);
    let mut outcome = group.end();
    let setup = &group.setups[0];
    let digest = outcome.report.digest(&setup.domain, CALL);
    assert!(outcome.is_signed(&setup.keys, |key, signature| setup.scheme.verify(key, digest, signature)));
    outcome.quorum.signers = outcome.quorum.signers.iter().take(2).collect();
    outcome.quorum.signatures = outcome.quorum.signatures.slice(..130);
    assert!(!outcome.is_signed(&setup.keys, |_, _| true));

    let mut group = Group::new(4).playing(&[2, 3]).computed(&[7; 4]);
    group.pass(WAIT * 30);
    assert!(group.rounds.iter().all(|round| round.outcome().is_none()));
}
