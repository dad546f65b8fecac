//! Chains of work that can only be done in order, since each step depends on the results of all before it.
//!
//! A *step* is the unit of work: a task for a processor, a few reads of memory, or the read of a block from the disk. A
//! *segment* is a fixed number of steps. The solver keeps only one hash of each segment, and does a segment again if a
//! proof has to show one of its steps. `tree.rs` explains how the order is enforced, and `proof.rs` how a chain is
//! verified.

#[cfg(feature = "solve")]
mod timed;

use std::time::Duration;

use crate::hash::{Hash, hash, numbers};
use crate::tree::Tree;

/// A kind of work.
pub(crate) trait Work {
    /// Number of steps in a segment, a power of two. The solver keeps a hash of each segment.
    const STEPS: usize;
    /// Number of steps that a proof shows. If a share p of all steps is made up, none of those is drawn with chance
    /// (1 − p)ⁿ.
    const SAMPLES: usize;

    /// How many of the steps that a proof shows a verifier does again. The verifier chooses them secretly.
    fn verified(&self) -> usize {
        Self::SAMPLES
    }

    /// The result that follows from `input`, or `None` if the machine fails.
    fn step(&mut self, input: u64) -> Option<u64>;
}

/// What a chain did in some time.
pub(crate) struct Chain {
    /// The roots of all segments.
    pub(crate) segments: Tree,
    /// The processor time that the chain's thread has used.
    pub(crate) busy: Duration,
}

/// Derives the salt of a chain, so that each chain has work of its own.
pub(crate) fn chain_salt(salt: &Hash, number: usize) -> Hash {
    hash(&[b"chain", salt, &number.to_le_bytes()])
}

/// The results of all steps of a segment.
pub(crate) fn results<W: Work>(work: &mut W, key: &Hash) -> Option<Tree> {
    let mut results = Tree::default();
    for _ in 0..W::STEPS {
        let result = work.step(input(&results.next_key(key)))?;
        results.push(leaf(result));
    }
    Some(results)
}

/// What a step begins with.
pub(crate) fn input(key: &Hash) -> u64 {
    numbers(key)[0]
}

/// A result as a leaf of its segment.
pub(crate) fn leaf(result: u64) -> Hash {
    let mut leaf = Hash::default();
    leaf[..8].copy_from_slice(&result.to_le_bytes());
    leaf
}
