//! What a seed decides before a round starts. Times are in ticks.

use std::time::Duration;

use iono_rounds::{Deviation, NodeResult, NodeSet, Rules, tolerated};
use rand::rngs::SmallRng;
use rand::seq::{IteratorRandom as _, SliceRandom as _};
use rand::{RngExt as _, SeedableRng as _};

use super::liar::{LIES, Lie};
use crate::keys::{RULES, answer};

/// A wait has 16, and the run time 96.
pub(super) const TICK: Duration = Duration::from_millis(100);
/// What a function returns, or the least that it does.
pub(super) const VALUE: i64 = 1_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Function {
    Exact,
    Failing,
    /// Honest outputs are within the deviation of each other.
    Near(Deviation),
    /// One of so many outputs.
    Random(i64, Option<Deviation>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Network {
    /// Every message arrives within two ticks, and no node restarts.
    Timely,
    /// Faults end within three waits.
    Rough,
    /// Faults can outlast every timer, and one node is cut off meanwhile.
    Broken,
}

#[derive(Debug)]
pub(super) struct Plan {
    pub(super) nodes: usize,
    pub(super) function: Function,
    /// How long the fastest machine computes.
    pub(super) work: usize,
    pub(super) network: Network,
    /// From then on the network is timely.
    pub(super) calm_at: usize,
    pub(super) loss: f64,
    pub(super) cut_off: Option<usize>,
    pub(super) liars: Vec<(usize, Vec<Lie>)>,
}

impl Plan {
    pub(super) fn draw(seed: u64) -> (Self, SmallRng) {
        let mut random = SmallRng::seed_from_u64(seed);
        let nodes = match random.random_range(0..100) {
            0..2 => random.random_range(8..=16),
            2..10 => random.random_range(1..=3),
            10..65 => 4,
            _ => random.random_range(5..=7),
        };
        let function = match random.random_range(0..10) {
            0..4 => Function::Exact,
            4 => Function::Failing,
            5 => Function::Near(Deviation::Absolute(10)),
            6 => Function::Near(Deviation::Relative(100)),
            7 => Function::Random(2, None),
            8 => Function::Random(1_000, None),
            _ => Function::Random(40, Some(Deviation::Absolute(10))),
        };
        let (network, calm_at) = match random.random_range(0..20) {
            0..11 => (Network::Timely, 0),
            11..19 => (Network::Rough, random.random_range(1..=48)),
            _ => (Network::Broken, random.random_range(48..400)),
        };
        let mut order: Vec<usize> = (0..nodes).collect();
        order.shuffle(&mut random);
        let count = if random.random_bool(0.8) {
            tolerated(nodes)
        } else {
            random.random_range(0..=tolerated(nodes))
        };
        let lies = |random: &mut SmallRng| {
            let count = random.random_range(1..=4);
            LIES.into_iter().sample(random, count)
        };
        let shared = random.random_bool(0.5).then(|| lies(&mut random));
        let liars = order[..count]
            .iter()
            .map(|node| (*node, shared.clone().unwrap_or_else(|| lies(&mut random))))
            .collect();
        let work =
            if random.random_bool(0.8) { random.random_range(0..8) } else { random.random_range(8..=60) };
        let loss = random.random_range(0.0..0.6);
        let cut_off = (network == Network::Broken).then_some(order[nodes - 1]);
        (Self { nodes, function, work, network, calm_at, loss, cut_off, liars }, random)
    }

    pub(super) fn rules(&self) -> Rules {
        let deviation = match self.function {
            Function::Exact | Function::Failing => None,
            Function::Near(deviation) => Some(deviation),
            Function::Random(_, deviation) => deviation,
        };
        Rules { deviation, ..RULES }
    }

    pub(super) fn honest(&self) -> NodeSet {
        (0..self.nodes).filter(|node| self.liars.iter().all(|(liar, _)| liar != node)).collect()
    }

    /// How long one run takes, and its answer.
    pub(super) fn compute(&self, random: &mut SmallRng) -> (usize, NodeResult) {
        let spread = match self.function {
            Function::Exact | Function::Failing => 1,
            Function::Near(_) => 11,
            Function::Random(outputs, _) => outputs,
        };
        let answer = NodeResult {
            is_error: self.function == Function::Failing,
            units: random.random_range(100..200),
            requests: random.random_range(1..3),
            ..answer(VALUE + random.random_range(0..spread))
        };
        (self.work + random.random_range(0..=self.work / 2 + 3), answer)
    }
}
