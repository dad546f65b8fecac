//! How far searches for triggers reach back. Each number of blocks stands for a time, so it grows on a fast chain.
//!
//! Nodes need not agree on these numbers: the nonce and the time of a trigger do not depend on them.

use iono_chain::BlockScale;

/// How far searches for triggers reach back, in the chain's own blocks.
#[derive(Debug, Clone, Copy)]
pub(super) struct Margins {
    /// How many blocks each search reads again, since an RPC may be late with their logs.
    pub(super) overlap_blocks: u64,
    /// How many blocks are searched again after a re-org or a restart.
    pub(super) reorg_blocks: u64,
}

impl Margins {
    /// The margins on a chain with a block a second or fewer.
    pub(super) const STANDARD: Self = Self { overlap_blocks: 6, reorg_blocks: 64 };

    pub(super) fn on_chain_with(scale: BlockScale) -> Self {
        Self {
            overlap_blocks: scale.blocks(Self::STANDARD.overlap_blocks),
            reorg_blocks: scale.blocks(Self::STANDARD.reorg_blocks),
        }
    }

    /// For how many blocks an ended trigger is kept. A re-org can shorten the chain before the search goes back.
    pub(super) fn kept_blocks(self) -> u64 {
        2 * self.reorg_blocks
    }

    /// Whether a node that has searched up to `searched_block` has found what fired in `block`, even if its RPC was late.
    pub(super) fn is_surely_found(self, block: u64, searched_block: u64) -> bool {
        block + self.overlap_blocks <= searched_block
    }
}
