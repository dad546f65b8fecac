//! The old blocks that a follower needs, where contracts list them.
//!
//! Some contracts keep a list of the blocks that have their rare events, so that a follower can skip all other old
//! blocks. The same type names the blocks that have to be requested after a WebSocket has told which are empty.

/// Below `until`, only `blocks` have logs that matter.
#[derive(Debug, Clone, Default)]
pub struct ListedBlocks {
    until: u64,
    blocks: Vec<u64>,
}

impl ListedBlocks {
    /// The needed blocks are those in `blocks`, and all blocks from `until` on.
    #[must_use]
    pub fn new(until: u64, mut blocks: Vec<u64>) -> Self {
        blocks.sort_unstable();
        Self { until, blocks }
    }

    pub(crate) fn until(&self) -> u64 {
        self.until
    }

    /// The first block from `from` on that is needed.
    pub(crate) fn next_needed(&self, from: u64) -> u64 {
        let listed = self.blocks.get(self.blocks.partition_point(|block| *block < from));
        listed.map_or(self.until, |listed| self.until.min(*listed)).max(from)
    }
}
