//! The old blocks that a follower needs, where contracts list them.

/// Below `until`, only `blocks` have logs that matter.
#[derive(Debug, Clone, Default)]
pub struct ListedBlocks {
    until: u64,
    blocks: Vec<u64>,
}

impl ListedBlocks {
    /// All blocks from `until` on are needed, and these.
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
