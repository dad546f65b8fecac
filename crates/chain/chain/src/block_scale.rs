//! Keeps the time that a number of blocks stands for on a chain with several blocks a second.
//!
//! Settings and constants count in standard blocks of two seconds. On a fast chain they are multiplied by the scale:
//! with blocks of 200 ms, a finality depth of 64 becomes 640 blocks, which are again 128 seconds.

use std::time::Duration;

use iono_database::{Change, Document, SharedStore, StoreError};

/// The time that one standard block stands for.
pub(crate) const STANDARD_BLOCK_TIME: Duration = Duration::from_secs(2);

const NAMESPACE: &str = "follower";
const KEY: &str = "block_scale";

/// How many of a chain's blocks count as one: 1 on a chain with a block a second or fewer, and 10 with blocks of 200 ms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct BlockScale(u64);

impl BlockScale {
    /// The scale of an ordinary chain, and of any chain whose block time is not known yet.
    pub const ONE: Self = Self(1);

    /// The scale of a fast chain. Daemons measure it for themselves, and may differ by one despite the rounding.
    pub(crate) fn of_fast_chain(block_time: Duration) -> Self {
        Self(STANDARD_BLOCK_TIME.div_duration_f64(block_time).round() as u64).max(Self::ONE)
    }

    /// The scale that the store's follower has last seen. It is stored because measuring takes some seconds after a
    /// start. With a scale of one in that time, a transaction would count as final too early, and a daemon that
    /// resolves orders would not wait long enough for the quorum to match them.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn stored_in(store: &SharedStore) -> Result<Self, StoreError> {
        let document = store.document(NAMESPACE, KEY).await?;
        let stored = document.as_ref().map(Document::parse).transpose()?;
        Ok(stored.map_or(Self::ONE, Self).max(Self::ONE))
    }

    /// The change that stores this scale.
    pub(crate) fn to_change(self) -> Result<Change, StoreError> {
        Change::put(NAMESPACE, KEY, &self.0)
    }

    /// The number of this chain's blocks that `standard_blocks` stand for.
    #[must_use]
    pub fn blocks(self, standard_blocks: u64) -> u64 {
        standard_blocks.saturating_mul(self.0)
    }

    /// Whether the chain makes several blocks a second, or did so until lately.
    #[must_use]
    pub fn is_above_one(self) -> bool {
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
