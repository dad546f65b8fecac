//! Nodes whose messages arrive at once. The test moves the clock and plays the liars.

use std::sync::Arc;
use std::time::Duration;

use alloy_primitives::B256;
use iono_rounds::{Action, Body, Commit, NodeSet, Outcome, Packet, Reveal, Round, Salt, Setup, Signed};

use crate::keys::{RULES, WAIT, answer, setups};

/// Its leaders are the nodes in their order.
pub(crate) const CALL: B256 = B256::with_last_byte(1);

pub(crate) fn set(nodes: &[usize]) -> NodeSet {
    nodes.iter().copied().collect()
}

pub(crate) struct Group {
    pub(crate) setups: Vec<Arc<Setup>>,
    pub(crate) rounds: Vec<Round>,
    pub(crate) now: Duration,
    /// Nodes that do nothing by themselves.
    pub(crate) played: NodeSet,
    /// Whether a message to this node is lost.
    pub(crate) is_lost: fn(&Signed, usize) -> bool,
    /// All that nodes have done, in order.
    pub(crate) actions: Vec<(usize, Action)>,
}

impl Group {
    pub(crate) fn new(nodes: usize) -> Self {
        Self::of(setups(nodes, RULES))
    }

    pub(crate) fn of(setups: Vec<Arc<Setup>>) -> Self {
        let rounds = setups.iter().map(|setup| Round::new(setup.clone(), CALL)).collect();
        let now = Duration::ZERO;
        let played = NodeSet::default();
        Self { setups, rounds, now, played, is_lost: |_, _| false, actions: Vec::new() }
    }

    pub(crate) fn playing(self, nodes: &[usize]) -> Self {
        Self { played: set(nodes), ..self }
    }

    /// Gives the first nodes these outputs.
    pub(crate) fn computed(mut self, values: &[i64]) -> Self {
        self.rounds.iter_mut().zip(values).for_each(|(round, value)| round.answer(answer(*value)));
        self
    }

    pub(crate) fn signed(&self, from: usize, body: Body) -> Signed {
        Signed::new(&self.setups[from], CALL, body)
    }

    pub(crate) fn send(&mut self, from: usize, to: &[usize], body: Body) {
        let packet = Packet::Message(self.signed(from, body));
        to.iter().for_each(|to| self.rounds[*to].receive(packet.clone()));
    }

    /// Delivers messages until none is left. No time passes.
    pub(crate) fn settle(&mut self) {
        let nodes = self.rounds.len();
        let played = self.played;
        loop {
            let before = self.actions.len();
            for from in (0..nodes).filter(|node| !played.contains(*node)) {
                for action in self.rounds[from].advance(self.now) {
                    match &action {
                        Action::Send(to, packet) => self.deliver(*to, packet),
                        Action::Broadcast(packet) => {
                            (0..nodes).filter(|to| *to != from).for_each(|to| self.deliver(to, packet));
                        }
                        Action::Save(_) | Action::Prove(_) => {}
                    }
                    self.actions.push((from, action));
                }
            }
            if self.actions.len() == before {
                return;
            }
        }
    }

    fn deliver(&mut self, to: usize, packet: &Packet) {
        if !matches!(packet, Packet::Message(message) if (self.is_lost)(message, to)) {
            self.rounds[to].receive(packet.clone());
        }
    }

    pub(crate) fn pass(&mut self, time: Duration) {
        let end = self.now + time;
        self.settle();
        while self.now < end {
            self.now += WAIT / 8;
            self.settle();
        }
    }

    /// Runs until all nodes that are not played have ended. Returns the outcome of the first.
    pub(crate) fn end(&mut self) -> Outcome {
        let nodes: Vec<_> = (0..self.rounds.len()).filter(|node| !self.played.contains(*node)).collect();
        self.settle();
        while nodes.iter().any(|node| self.rounds[*node].outcome().is_none()) {
            assert!(self.now < WAIT * 100, "the round does not end");
            self.pass(WAIT / 8);
        }
        self.rounds[nodes[0]].outcome().expect("it has ended").clone()
    }

    /// Starts a node again with what it has saved.
    pub(crate) fn restart(&mut self, node: usize) {
        self.rounds[node] = Round::new(self.setups[node].clone(), CALL);
        for (from, action) in &self.actions {
            if *from == node
                && let Action::Save(reveal) = action
            {
                self.rounds[node].receive(Packet::Message(reveal.clone()));
            }
        }
    }

    /// The messages that a node has signed and sent.
    pub(crate) fn sent(&self, node: usize) -> impl Iterator<Item = &Signed> {
        self.actions.iter().filter_map(move |(from, action)| match action {
            Action::Send(_, Packet::Message(message)) | Action::Broadcast(Packet::Message(message)) => {
                (*from == node && message.from == node).then_some(message)
            }
            _ => None,
        })
    }

    pub(crate) fn salts(&self, node: usize) -> Vec<Salt> {
        self.sent(node)
            .filter_map(|m| if let Body::Salt(salt) = &m.body { Some(salt.clone()) } else { None })
            .collect()
    }

    pub(crate) fn commit(&self, node: usize) -> Option<Commit> {
        self.sent(node).find_map(|m| if let Body::Commit(commit) = m.body { Some(commit) } else { None })
    }

    pub(crate) fn reveal(&self, node: usize) -> Option<Reveal> {
        self.sent(node)
            .find_map(|m| if let Body::Reveal(reveal) = &m.body { Some(reveal.clone()) } else { None })
    }

    pub(crate) fn has_closed(&self, node: usize) -> bool {
        self.sent(node).any(|message| message.body == Body::Close)
    }

    pub(crate) fn has_complained(&self, node: usize) -> bool {
        self.sent(node).any(|message| matches!(message.body, Body::Complaint { .. }))
    }

    /// What a node would prove to the judge.
    pub(crate) fn proofs(&self, node: usize) -> Vec<&Signed> {
        let own = self.actions.iter().filter(|(from, _)| *from == node);
        own.filter_map(|(_, action)| if let Action::Prove(proof) = action { Some(proof) } else { None })
            .collect()
    }
}

/// A salt for this node that does not have its hash.
pub(crate) fn false_salt(nodes: usize, to: usize) -> Salt {
    Salt { hashes: vec![B256::repeat_byte(1); nodes], to, salt: B256::repeat_byte(2) }
}
