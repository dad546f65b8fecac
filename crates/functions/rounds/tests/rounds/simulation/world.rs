//! Runs one round tick by tick, and records what honest nodes do.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use alloy_primitives::B256;
use iono_rounds::{Action, Body, NodeResult, NodeSet, Packet, Report, Round, Setup, Signed};
use rand::RngExt as _;
use rand::rngs::SmallRng;

use super::liar::{Liar, Lie};
use super::plan::{Plan, TICK};
use crate::keys::{is_proof, setups};

/// After the network has calmed, a round ends within two run times and 24 waits.
const MAX_TICKS: usize = 2 * 96 + 24 * 16;
/// A node without input advances once in so many ticks.
const POLL: usize = 4;

pub(super) struct Node {
    setup: Arc<Setup>,
    pub(super) round: Round,
    pub(super) liar: Option<Liar>,
    /// It is down before this tick.
    started: usize,
    running: Option<(usize, NodeResult)>,
    has_input: bool,
    pub(super) saved: Option<Signed>,
}

pub(super) struct World {
    pub(super) plan: Plan,
    random: SmallRng,
    call: B256,
    tick: usize,
    pub(super) nodes: Vec<Node>,
    /// By the tick of arrival, with the receiver.
    travelling: BTreeMap<usize, Vec<(usize, Rc<Packet>)>>,
    /// All that honest nodes have computed.
    pub(super) answers: Vec<NodeResult>,
    /// All that honest nodes have voted for.
    pub(super) votes: Vec<(Report, NodeSet)>,
}

impl World {
    pub(super) fn run(seed: u64) -> Self {
        let mut world = Self::new(seed);
        for node in 0..world.plan.nodes {
            let delay = world.random.random_range(0..=world.plan.calm_at.min(8));
            world.start(node, delay);
            for to in (0..world.plan.nodes).filter(|to| *to != node) {
                for packet in world.nodes[node].liar.as_ref().map(|liar| liar.opening(to)).unwrap_or_default()
                {
                    world.send(node, to, Rc::new(packet));
                }
            }
        }
        while world.nodes.iter().any(|node| node.liar.is_none() && node.round.outcome().is_none()) {
            assert!(world.tick < world.plan.calm_at + MAX_TICKS, "the round does not end");
            for (to, packet) in world.travelling.remove(&world.tick).unwrap_or_default() {
                world.deliver(to, packet);
            }
            for node in 0..world.plan.nodes {
                world.disturb(node);
                world.advance(node);
            }
            world.tick += 1;
        }
        world
    }

    fn new(seed: u64) -> Self {
        let (plan, mut random) = Plan::draw(seed);
        let call = B256::new(random.random());
        let node = |setup: Arc<Setup>| {
            let lies = plan.liars.iter().find(|(liar, _)| *liar == setup.me);
            let liar = lies
                .map(|(_, lies)| Liar::new(setup.clone(), call, lies.clone(), plan.honest(), &mut random));
            let round = Round::new(setup.clone(), call);
            Node { setup, round, liar, started: 0, running: None, has_input: true, saved: None }
        };
        let nodes = setups(plan.nodes, plan.rules()).into_iter().map(node).collect();
        Self {
            plan,
            random,
            call,
            tick: 0,
            nodes,
            travelling: BTreeMap::new(),
            answers: Vec::new(),
            votes: Vec::new(),
        }
    }

    /// Starts a node, which knows only its saved reveal and computes again.
    fn start(&mut self, index: usize, delay: usize) {
        let node = &mut self.nodes[index];
        let (time, answer) = self.plan.compute(&mut self.random);
        node.round = Round::new(node.setup.clone(), self.call);
        node.started = self.tick + delay;
        if let Some(reveal) = &node.saved {
            node.round.receive(Packet::Message(reveal.clone()));
        }
        node.running = match &node.liar {
            None => {
                self.answers.push(answer.clone());
                Some((node.started + time, answer))
            }
            Some(liar) if liar.does(Lie::Copy) => None,
            Some(liar) => Some((self.random.random_range(0..=time), liar.answer(answer, &mut self.random))),
        };
    }

    /// Restarts and wrong hints. The last hints stay.
    fn disturb(&mut self, node: usize) {
        if self.tick >= self.plan.calm_at {
            return;
        }
        match self.random.random_range(0..64.max(self.plan.calm_at)) {
            0 => {
                let delay = self.random.random_range(0..4);
                self.start(node, delay);
            }
            1 => self.nodes[node].round.set_unreachable(NodeSet(self.random.random())),
            _ => {}
        }
    }

    fn deliver(&mut self, to: usize, packet: Rc<Packet>) {
        let node = &mut self.nodes[to];
        if self.tick < node.started {
            return;
        }
        node.has_input = true;
        node.round.receive((*packet).clone());
        let Some(liar) = &node.liar else { return };
        let Packet::Message(message) = &*packet else { return };
        if let Body::Reveal(reveal) = &message.body
            && liar.does(Lie::Copy)
            && self.plan.honest().contains(message.from)
        {
            node.round.answer(liar.answer(reveal.answer.clone(), &mut self.random));
        }
        if liar.does(Lie::Replay) && self.random.random() {
            let tick = self.tick + self.random.random_range(1..32);
            let to = self.random.random_range(0..self.plan.nodes);
            self.travelling.entry(tick).or_default().push((to, packet));
        }
    }

    fn advance(&mut self, from: usize) {
        let node = &mut self.nodes[from];
        let tick = self.tick;
        if let Some((_, answer)) = node.running.take_if(|(done, _)| *done <= tick) {
            node.round.answer(answer);
            node.has_input = true;
        }
        if tick < node.started || !(std::mem::take(&mut node.has_input) || (tick + from).is_multiple_of(POLL))
        {
            return;
        }
        for action in node.round.advance(TICK * (tick - node.started) as u32) {
            // It dies between two actions.
            if tick < self.plan.calm_at && self.random.random_ratio(1, 100) {
                return self.start(from, 1);
            }
            self.record(from, &action);
            match action {
                Action::Save(reveal) => self.nodes[from].saved = Some(reveal),
                Action::Send(to, packet) => self.send(from, to, Rc::new(packet)),
                Action::Broadcast(packet) => {
                    let packet = Rc::new(packet);
                    (0..self.plan.nodes)
                        .filter(|to| *to != from)
                        .for_each(|to| self.send(from, to, packet.clone()));
                }
                Action::Prove(_) => {}
            }
        }
    }

    fn record(&mut self, from: usize, action: &Action) {
        let node = &self.nodes[from];
        match action {
            _ if node.liar.is_some() => {}
            Action::Save(reveal) => {
                assert!(node.saved.is_none(), "node {from} reveals twice");
                assert!(!is_proof(node.setup.keys[from], &reveal.body), "node {from} can be slashed");
            }
            Action::Prove(proof) => {
                assert!(self.nodes[proof.from].liar.is_some(), "an honest node is accused");
                assert!(
                    is_proof(node.setup.keys[proof.from], &proof.body)
                        && proof.is_valid(&node.setup, self.call)
                );
            }
            Action::Broadcast(Packet::Message(message)) if message.from == from => match message.body {
                Body::Reveal(_) => assert_eq!(node.saved.as_ref(), Some(message), "a reveal is not saved"),
                Body::Vote(report) => match self.votes.iter_mut().find(|(known, _)| *known == report) {
                    Some((_, voters)) => voters.insert(from),
                    None => self.votes.push((report, NodeSet(1 << from))),
                },
                _ => {}
            },
            _ => {}
        }
    }

    fn send(&mut self, from: usize, to: usize, mut packet: Rc<Packet>) {
        let random = &mut self.random;
        let mut tick = self.tick;
        if let Some(liar) = &self.nodes[from].liar {
            let Some(changed) = liar.change(&packet, to, tick, random) else { return };
            packet = Rc::new(changed);
            tick += if liar.does(Lie::Delay) { random.random_range(0..40) } else { 0 };
        }
        if self.tick >= self.plan.calm_at {
            return self.travelling.entry(tick + random.random_range(1..=2)).or_default().push((to, packet));
        }
        if random.random_bool(self.plan.loss)
            || self.plan.cut_off.is_some_and(|node| node == from || node == to)
        {
            return;
        }
        for _ in 0..if random.random_bool(0.1) { 2 } else { 1 } {
            let longest = if random.random_bool(0.2) { 40 } else { 4 };
            self.travelling
                .entry(tick + random.random_range(1..=longest))
                .or_default()
                .push((to, packet.clone()));
        }
    }
}
