//! Restarts, slow nodes and answers above the limits.

use iono_rounds::{Body, MAX_ERROR_BYTES, NodeResult, Packet, Report, Status};

use crate::group::{Group, set};
use crate::keys::{RULES, WAIT, answer, commit_and_reveal, output};

#[test]
fn a_node_that_restarts_after_its_reveal_learns_the_outcome() {
    let mut group = Group::new(4).computed(&[7; 4]);
    let report = group.end().report;
    group.restart(0);
    group.rounds[0].answer(answer(8));
    assert_eq!(group.end().report, report);
    assert!(group.sent(0).all(|m| !matches!(&m.body, Body::Reveal(reveal) if reveal.answer != answer(7))));
}

#[test]
fn a_node_that_restarts_after_its_commit_still_counts() {
    let mut group = Group::new(4).playing(&[3]).computed(&[7; 3]);
    group.is_lost = |message, _| message.body == Body::Close;
    group.send(3, &[0, 1, 2], commit_and_reveal(&group.setups[3], answer(7)).0);
    group.settle();
    group.restart(2);
    // The liar replays all commits, the node's own too.
    for node in 0..3 {
        group.send(node, &[2], Body::Commit(group.commit(node).unwrap()));
    }
    group.send(3, &[2], commit_and_reveal(&group.setups[3], answer(7)).0);
    group.rounds[2].answer(answer(7));
    group.is_lost = |_, _| false;
    let outcome = group.end();
    assert_eq!((outcome.output, outcome.report.revealed), (output(7), set(&[0, 1, 2])));
}

#[test]
fn replayed_votes_do_not_displace_the_one_that_counts() {
    let mut group = Group::new(4).computed(&[7; 4]);
    group.is_lost = |message, _| matches!(message.body, Body::Vote(_));
    group.settle();
    let report = group
        .sent(0)
        .find_map(|m| if let Body::Vote(report) = m.body { Some(report) } else { None })
        .unwrap();
    group.send(1, &[0], Body::Vote(report));
    for bill in 100..150 {
        group.send(1, &[0], Body::Vote(Report { bill, ..report }));
    }
    group.send(2, &[0], Body::Vote(report));
    group.settle();
    assert_eq!(group.rounds[0].outcome().unwrap().report, report);
}

#[test]
fn nodes_wait_for_the_reveal_of_one_that_closes_last() {
    let mut group = Group::new(4).playing(&[3]);
    group.pass(WAIT * 3);
    // The liar leaves node 2 waiting for its commit. That node's reveal is half a wait late.
    let (commit, reveal) = commit_and_reveal(&group.setups[3], answer(7));
    group.send(3, &[0, 1], commit);
    group.send(3, &[0, 1], Body::Reveal(reveal));
    let mut group = group.computed(&[7; 3]);
    group.is_lost = |message, _| message.from == 2 && matches!(message.body, Body::Reveal(_));
    group.pass(WAIT * 7 / 2);
    assert!(group.sent(0).all(|message| !matches!(message.body, Body::Vote(_))));
    let reveal = Packet::Message(group.signed(2, Body::Reveal(group.reveal(2).unwrap())));
    group.rounds.iter_mut().for_each(|round| round.receive(reveal.clone()));
    assert!(group.end().report.paid.contains(2));
}

#[test]
fn a_liar_delays_the_longest_run_by_three_waits_at_most() {
    let mut group = Group::new(4).playing(&[3]);
    group.pass(RULES.run_time);
    let mut group = group.computed(&[7; 3]);
    group.pass(WAIT * 7 / 8);
    group.send(3, &[0, 1, 2], commit_and_reveal(&group.setups[3], answer(7)).0);
    group.end();
    assert!(group.now <= RULES.run_time + WAIT * 3);
}

#[test]
fn nobody_waits_for_an_unreachable_node() {
    let mut group = Group::new(4).playing(&[0]).computed(&[7; 4]);
    group.rounds.iter_mut().for_each(|round| round.set_unreachable(set(&[0])));
    assert_eq!(group.end().report.paid, set(&[1, 2, 3]));
    assert!(group.now.is_zero());
}

#[test]
fn answers_above_the_limits_end_as_errors() {
    for is_error in [false, true] {
        let mut group = Group::new(4);
        let long = NodeResult { is_error, output: vec![b'x'; MAX_ERROR_BYTES + 1].into(), ..answer(0) };
        group.rounds.iter_mut().for_each(|round| round.answer(long.clone()));
        let outcome = group.end();
        assert_eq!((outcome.report.status, outcome.report.paid.count()), (Status::Failed, 4));
        let text = "the output is longer than the function's limit of 64 bytes";
        assert_eq!(&outcome.output[..], if is_error { &long.output[1..] } else { text.as_bytes() });
    }
}
