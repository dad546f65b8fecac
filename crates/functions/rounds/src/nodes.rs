//! Sets of nodes, and how many of them decide.

use serde::{Deserialize, Serialize};

/// Most nodes of a function.
pub const MAX_NODES: usize = 16;

/// More than two thirds of all nodes, however many answer.
#[must_use]
pub const fn quorum(nodes: usize) -> usize {
    nodes * 2 / 3 + 1
}

/// How many nodes may fail or lie.
#[must_use]
pub const fn tolerated(nodes: usize) -> usize {
    nodes.saturating_sub(quorum(nodes))
}

/// A set of nodes, with a bit for each node, as the contract takes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct NodeSet(pub u16);

impl NodeSet {
    /// Whether the set has this node.
    #[must_use]
    pub fn contains(self, node: usize) -> bool {
        node < MAX_NODES && self.0 >> node & 1 == 1
    }

    /// Adds a node below [`MAX_NODES`].
    pub fn insert(&mut self, node: usize) {
        self.0 |= 1 << node;
    }

    /// The number of nodes in the set.
    #[must_use]
    pub fn count(self) -> usize {
        self.0.count_ones() as usize
    }

    /// The places of the nodes in the set, lowest first.
    pub fn iter(self) -> impl Iterator<Item = usize> {
        (0..MAX_NODES).filter(move |node| self.contains(*node))
    }
}

impl FromIterator<usize> for NodeSet {
    fn from_iter<I: IntoIterator<Item = usize>>(nodes: I) -> Self {
        Self(nodes.into_iter().fold(0, |bits, node| bits | 1 << node))
    }
}
