//! An [`Update`] is what a follower hands to its caller: new blocks with their logs, or a rollback.

use iono_database::{BlockRef, StoredLog};

use crate::error::{FetchError, FollowError};
use crate::fetch::FetchedRange;

/// A change of the chain.
#[derive(Debug, Clone)]
pub enum Update {
    /// Blocks `from` to `to` with all their selected logs; no blocks at all (`from` above `to`) when a
    /// follower starts at the head.
    Blocks {
        /// First block.
        from: u64,
        /// Last block.
        to: BlockRef,
        /// Unix seconds of the last block.
        timestamp: u64,
        /// Number of the chain's newest block; equal to that of `to` when the follower has caught up.
        head: u64,
        /// In the chain's order.
        logs: Vec<StoredLog>,
        /// Blocks to store for parent-hash checks.
        blocks: Vec<BlockRef>,
    },
    /// The blocks above `to` were removed by a re-org, or lack logs: changes that were derived from them must be undone.
    Rollback {
        /// The highest block that stays.
        to: u64,
    },
}

impl Update {
    /// Whether these blocks reach the chain's head.
    #[must_use]
    pub fn is_caught_up(&self) -> bool {
        matches!(self, Self::Blocks { to, head, .. } if to.number >= *head)
    }
}

pub(super) fn to_update(fetched: FetchedRange, head: u64) -> Result<Update, FollowError> {
    let last = fetched.blocks.last().ok_or(FetchError::Inconsistent)?;
    Ok(Update::Blocks {
        from: fetched.from,
        to: last.block,
        timestamp: last.timestamp.as_secs(),
        head,
        blocks: fetched.blocks.iter().map(|head| head.block).collect(),
        logs: fetched.logs,
    })
}
