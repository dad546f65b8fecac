//! A liar runs an honest round, changes what that sends, and adds messages of its own.

use std::sync::Arc;

use alloy_primitives::{B256, keccak256};
use iono_rounds::{
    Body, NodeResult, NodeSet, Outcome, Packet, Report, Reveal, Setup, Signatures, Signed, Status, quorum,
};
use rand::RngExt as _;
use rand::rngs::SmallRng;

use super::plan::VALUE;
use crate::keys::{answer, commit_and_reveal, output};

/// All liars have the same wrong output, far from every right one.
const WRONG: i64 = -VALUE;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Lie {
    /// Stops at some time.
    Silence,
    WrongAnswer,
    FalseUsage,
    FalseSalts,
    /// Takes its answer from an honest reveal.
    Copy,
    /// Commits to nothing and closes at once.
    Hurry,
    /// Does not reveal.
    Stall,
    /// Sends different commits and reveals.
    Equivocate,
    FalseReveal,
    /// Lists no honest node.
    FalseList,
    FalseVotes,
    /// Sends only to some nodes.
    Select,
    /// Sends late.
    Delay,
    /// Sends messages of others again, also to their signers.
    Replay,
}

pub(super) const LIES: [Lie; 14] = {
    use Lie::*;
    [
        Silence,
        WrongAnswer,
        FalseUsage,
        FalseSalts,
        Copy,
        Hurry,
        Stall,
        Equivocate,
        FalseReveal,
        FalseList,
        FalseVotes,
        Select,
        Delay,
        Replay,
    ]
};

pub(super) struct Liar {
    setup: Arc<Setup>,
    call: B256,
    lies: Vec<Lie>,
    honest: NodeSet,
    favoured: NodeSet,
    silent_from: usize,
}

impl Liar {
    pub(super) fn new(
        setup: Arc<Setup>,
        call: B256,
        lies: Vec<Lie>,
        honest: NodeSet,
        random: &mut SmallRng,
    ) -> Self {
        let silent_from = if lies.contains(&Lie::Silence) { random.random_range(0..16) } else { usize::MAX };
        Self { setup, call, lies, honest, favoured: NodeSet(random.random()), silent_from }
    }

    pub(super) fn does(&self, lie: Lie) -> bool {
        self.lies.contains(&lie)
    }

    fn sign(&self, body: Body) -> Packet {
        Packet::Message(Signed::new(&self.setup, self.call, body))
    }

    /// What it makes of an answer that it has computed or copied.
    pub(super) fn answer(&self, mut answer: NodeResult, random: &mut SmallRng) -> NodeResult {
        if self.does(Lie::WrongAnswer) {
            answer.is_error = random.random_bool(0.2);
            answer.output = output(WRONG);
        }
        if self.does(Lie::FalseUsage) {
            let usage = if random.random() { 0 } else { u32::MAX };
            answer.units = usage;
            answer.requests = usage;
        }
        answer
    }

    /// What it sends to a node at the start.
    pub(super) fn opening(&self, to: usize) -> Vec<Packet> {
        if !self.does(Lie::Hurry) {
            return Vec::new();
        }
        let commit = self.favoured.contains(to).then(|| commit_and_reveal(&self.setup, answer(0)).0);
        commit.into_iter().chain([Body::Close]).map(|body| self.sign(body)).collect()
    }

    /// What it sends in place of this packet.
    pub(super) fn change(
        &self,
        packet: &Packet,
        to: usize,
        tick: usize,
        random: &mut SmallRng,
    ) -> Option<Packet> {
        if tick >= self.silent_from || (self.does(Lie::Select) && !self.favoured.contains(to)) {
            return None;
        }
        let body = match packet {
            Packet::Message(message) if message.from == self.setup.me => &message.body,
            _ => return Some(packet.clone()),
        };
        let body = match body.clone() {
            Body::Salt(mut salt) if self.does(Lie::FalseSalts) => {
                salt.salt = B256::ZERO;
                Body::Salt(salt)
            }
            Body::Commit(_) if self.does(Lie::Equivocate) && random.random() => {
                commit_and_reveal(&self.setup, answer(WRONG)).0
            }
            Body::Reveal(_) if self.does(Lie::Stall) => return None,
            Body::Reveal(reveal) => Body::Reveal(self.change_reveal(reveal, random)),
            Body::Vote(report) if self.does(Lie::FalseVotes) => return Some(self.false_vote(report, random)),
            _ => return Some(packet.clone()),
        };
        Some(self.sign(body))
    }

    fn change_reveal(&self, mut reveal: Reveal, random: &mut SmallRng) -> Reveal {
        if self.does(Lie::Equivocate) && random.random() {
            reveal = commit_and_reveal(&self.setup, answer(WRONG - random.random_range(0..2))).1;
        }
        if self.does(Lie::FalseList) {
            self.honest.iter().for_each(|node| reveal.list[node] = B256::ZERO);
            reveal.list[self.setup.me] = reveal.commit(self.setup.keys[self.setup.me]).entry();
        }
        if self.does(Lie::FalseReveal) && random.random() {
            reveal.answer.units ^= 1;
        }
        reveal
    }

    fn false_vote(&self, report: Report, random: &mut SmallRng) -> Packet {
        let output = output(WRONG);
        let report = Report {
            status: Status::Ok,
            output: keccak256(&output),
            bill: random.random_range(0..20),
            ..report
        };
        if random.random() {
            return self.sign(Body::Vote(report));
        }
        let nodes = self.setup.keys.len();
        let signature = self.setup.scheme.sign(report.digest(&self.setup.domain, self.call));
        let quorum = if random.random() {
            Signatures {
                signers: (0..quorum(nodes)).collect(),
                signatures: signature.0.repeat(quorum(nodes)).into(),
            }
        } else {
            Signatures { signers: NodeSet(1 << self.setup.me), signatures: signature.0.into() }
        };
        Packet::Outcome(Outcome { report, output, quorum })
    }
}
