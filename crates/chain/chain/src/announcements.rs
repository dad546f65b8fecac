//! What a WebSocket has told about the logs of recent blocks, and which blocks therefore need no request.
//!
//! The WebSocket has two sources of logs. A subscription delivers them at once, but may drop some. Filters on the
//! server (`eth_newFilter`) return all logs since they were last asked. So a block is known to have no other logs only
//! once the filters have confirmed it. A reader is a follower that wants to know which blocks to request.

use std::collections::{BTreeMap, BTreeSet};

use alloy::primitives::{B256, Keccak256};
use iono_database::StoredLog;

use crate::ListedBlocks;

/// The number of blocks with logs that are remembered. That is more than a follower ever reads again.
const MAX_REMEMBERED_BLOCKS: usize = 4_096;

/// What an open WebSocket has told.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Announcements {
    /// Nothing is known about the blocks before this one.
    pub(crate) first: u64,
    /// Up to this block, the filters have confirmed that there are no other logs.
    pub(crate) confirmed: u64,
    /// The highest block that a reader has asked about. `confirmed` never rises above it, even if the socket names a
    /// higher head.
    pub(crate) wanted: u64,
    /// How often the filters have answered so far.
    pub(crate) confirmations: u64,
    /// The digests of the logs, by block. A block stays here when a re-org has removed its logs.
    logs: BTreeMap<u64, BTreeSet<B256>>,
}

impl Announcements {
    /// The state of a socket that has opened when `head` was the newest block.
    pub(crate) fn after(head: u64) -> Self {
        let first = head.saturating_add(1);
        Self { first, confirmed: head, wanted: head, confirmations: 0, logs: BTreeMap::new() }
    }

    pub(crate) fn insert(&mut self, log: &StoredLog) {
        self.logs.entry(log.block).or_default().insert(digest(log));
        self.forget_oldest();
    }

    /// Records that a re-org has taken a log back.
    pub(crate) fn remove(&mut self, log: &StoredLog) {
        self.logs.entry(log.block).or_default().remove(&digest(log));
        self.forget_oldest();
    }

    fn forget_oldest(&mut self) {
        if self.logs.len() > MAX_REMEMBERED_BLOCKS
            && let Some((forgotten, _)) = self.logs.pop_first()
        {
            self.first = self.first.max(forgotten.saturating_add(1));
        }
    }

    pub(crate) fn contains(&self, log: &StoredLog) -> bool {
        self.logs.get(&log.block).is_some_and(|digests| digests.contains(&digest(log)))
    }

    /// The blocks from `from` on that have or had logs.
    pub(crate) fn blocks_from(&self, from: u64) -> impl Iterator<Item = u64> {
        self.logs.range(from..).map(|(block, _)| *block)
    }

    /// The blocks of `from` to `last` whose logs have to be requested by a reader that has `stored` already.
    pub(crate) fn needed_blocks(&self, from: u64, last: u64, stored: &[StoredLog]) -> ListedBlocks {
        let stored: BTreeSet<B256> = stored.iter().map(digest).collect();
        // Three kinds are needed: blocks before the socket's first one, blocks with an announced log that is not
        // stored, and all blocks after the confirmed ones.
        let unknown = from..self.first.min(last + 1);
        let with_new_logs = self.logs.range(from..).filter(|(_, digests)| !digests.is_subset(&stored));
        let needed = unknown.chain(with_new_logs.map(|(block, _)| *block));
        ListedBlocks::new(self.confirmed.saturating_add(1), needed.collect())
    }
}

/// A hash of a log's position and content. The position alone is not enough: on another fork, the same transaction can
/// have the same position and another log.
fn digest(stored: &StoredLog) -> B256 {
    let mut hasher = Keccak256::new();
    hasher.update(stored.block.to_be_bytes());
    hasher.update(stored.index.to_be_bytes());
    hasher.update(stored.transaction);
    hasher.update(stored.log.address);
    for topic in stored.log.topics() {
        hasher.update(topic);
    }
    hasher.update(&stored.log.data.data);
    hasher.finalize()
}

#[cfg(test)]
mod tests {
    use alloy::primitives::Log;

    use super::*;

    fn log(block: u64, index: u64) -> StoredLog {
        StoredLog { block, index, transaction: B256::ZERO, log: Log::default() }
    }

    fn needed(known: &Announcements, from: u64, last: u64, stored: &[StoredLog]) -> Vec<u64> {
        let listed = known.needed_blocks(from, last, stored);
        (from..=last).filter(|block| listed.next_needed(*block) == *block).collect()
    }

    #[test]
    fn only_blocks_that_the_filter_has_confirmed_as_empty_are_skipped() {
        let mut known = Announcements::after(101);
        known.insert(&log(105, 0));
        assert_eq!(needed(&known, 103, 107, &[]), [103, 104, 105, 106, 107], "nothing is confirmed yet");
        known.confirmed = 108;
        assert_eq!(needed(&known, 100, 110, &[]), [100, 101, 105, 109, 110]);
    }

    #[test]
    fn a_block_is_read_again_only_if_the_store_lacks_one_of_its_logs() {
        let mut known = Announcements::after(0);
        for announced in [log(2, 0), log(4, 0), log(4, 1), log(6, 0)] {
            known.insert(&announced);
        }
        known.confirmed = 10;
        let of_another_fork = StoredLog { transaction: B256::repeat_byte(1), ..log(6, 0) };
        assert_eq!(needed(&known, 1, 10, &[log(2, 0), log(4, 0), of_another_fork]), [4, 6]);
    }

    #[test]
    fn a_removed_log_is_no_longer_vouched_for() {
        let mut known = Announcements::after(0);
        known.insert(&log(2, 0));
        assert!(known.contains(&log(2, 0)));
        known.remove(&log(2, 0));
        assert!(!known.contains(&log(2, 0)));
    }

    #[test]
    fn blocks_that_were_forgotten_are_needed_again() {
        let mut known = Announcements::after(0);
        let last = 2 * (MAX_REMEMBERED_BLOCKS as u64 + 2);
        for block in (2..=last).step_by(2) {
            known.insert(&log(block, 0));
        }
        known.confirmed = last;
        assert_eq!(known.logs.len(), MAX_REMEMBERED_BLOCKS);
        assert_eq!(needed(&known, 1, 8, &[]), [1, 2, 3, 4, 6, 8]);
    }
}
