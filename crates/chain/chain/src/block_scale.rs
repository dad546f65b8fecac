//! Keeps the time that a number of blocks stands for on a chain with several blocks a second.

use std::time::Duration;

/// On a fast chain, each block of a setting or a constant stands for this time. It is Base's block time before its blocks
/// became fast, so a market there keeps its timing.
pub(crate) const STANDARD_BLOCK_TIME: Duration = Duration::from_secs(2);

/// How many of a chain's blocks count as one: 1 on a chain with a block a second or fewer, and 10 with blocks of 200 ms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct BlockScale(u64);

impl BlockScale {
    /// The scale of an ordinary chain, and of any chain whose block time is not known yet.
    pub const ONE: Self = Self(1);

    /// The scale of a fast chain. It is rounded, so that daemons whose measurements differ slightly agree on it.
    pub(crate) fn of_fast_chain(block_time: Duration) -> Self {
        Self(STANDARD_BLOCK_TIME.div_duration_f64(block_time).round() as u64).max(Self::ONE)
    }

    /// The number of this chain's blocks that `standard_blocks` stand for.
    #[must_use]
    pub fn blocks(self, standard_blocks: u64) -> u64 {
        standard_blocks.saturating_mul(self.0)
    }

    /// Whether the chain was found to make several blocks a second.
    #[must_use]
    pub fn is_fast(self) -> bool {
        self > Self::ONE
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sixty_four_blocks_stay_about_two_minutes() {
        for (block_ms, blocks) in [(200, 640), (195, 640), (210, 640), (250, 512), (500, 256)] {
            let scale = BlockScale::of_fast_chain(Duration::from_millis(block_ms));
            assert_eq!(scale.blocks(64), blocks, "blocks of {block_ms} ms");
        }
    }
}
