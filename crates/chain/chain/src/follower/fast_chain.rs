//! What a follower does differently on a chain with several blocks a second: it reads all new blocks as one range, and it
//! rests while its daemon waits for nothing but logs.
//!
//! A resting follower reads no new blocks until one of them has a log or the rest is over, which saves requests. A
//! recheck is a second read of recent blocks, for logs that the endpoint delivered late.

use std::time::{Duration, Instant};

use iono_database::LogQuery;

use super::Follower;
use super::reading::RECHECK_SLACK;
use super::update::{Update, to_update};
use crate::block_scale::STANDARD_BLOCK_TIME;
use crate::error::FollowError;
use crate::header::BlockHeader;
use crate::heads::SeenHead;
use crate::range_reader::RangeReader;
use crate::reorg::is_on_chain;
use crate::rest::{UnreadBlocks, wait_for_log};
use crate::{ChainError, MAX_REST};

impl Follower {
    /// Whether [`Follower::allow_rest`] has an effect at present: only on a fast chain.
    #[must_use]
    pub fn can_rest(&self) -> bool {
        self.heads.is_fast()
    }

    /// Tells the follower that for this time its daemon needs no block without a log. The next update may then wait for
    /// a log, but no longer than [`MAX_REST`].
    pub fn allow_rest(&mut self, at_most: Duration) {
        // The stored blocks have to reach back further than one rest, or a re-org would find none of them on the chain.
        let standard_finality = u32::try_from(self.standard_finality).unwrap_or(u32::MAX);
        let time_to_finality = STANDARD_BLOCK_TIME * standard_finality;
        let rest = at_most.min(MAX_REST).min(time_to_finality);
        self.rest_ends = (self.can_rest() && !rest.is_zero()).then(|| Instant::now() + rest);
    }

    /// Takes [`Follower::allow_rest`] back.
    pub fn end_rest(&mut self) {
        self.rest_ends = None;
    }

    /// Waits for a new log or for the end of the rest, if one is allowed. Another follower's head ends it too, and is
    /// returned.
    pub(super) async fn rest(&mut self, seen: SeenHead) -> Result<Option<SeenHead>, FollowError> {
        let Some(ends) = self.rest_ends else { return Ok(None) };
        let unread = self.unread_blocks().await?;
        let reader = RangeReader { fetcher: &self.fetcher, socket: &self.socket };
        let read_by_another = tokio::select! {
            biased;
            head = self.heads.higher_than(seen) => Some(head),
            () = tokio::time::sleep_until(ends.into()) => None,
            () = wait_for_log(reader, &unread) => None,
        };
        self.end_rest();
        Ok(read_by_another)
    }

    /// The blocks in which a log ends the rest: new ones, and those without stored logs that still await their first
    /// recheck.
    async fn unread_blocks(&self) -> Result<UnreadBlocks, ChainError> {
        let next = self.next_block();
        let from = self.recheck.first_unchecked().map_or(next, |unchecked| unchecked.min(next));
        let stored = self.store.logs(&LogQuery::blocks(from..=next)).await?;
        Ok(UnreadBlocks { from, except: stored.iter().map(|log| log.block).collect() })
    }

    /// Whether [`Follower::read_as_range`] applies. A longer way to the head begins with final ranges.
    pub(super) fn reads_as_range(&self, from: u64, head: BlockHeader) -> bool {
        let is_recent = (from..from + 2 * self.finality_depth()).contains(&head.block.number);
        is_recent && self.heads.is_fast()
    }

    /// Reads the logs up to `head` in one round trip, and looks for a re-org only at the end of the previous range.
    pub(super) async fn read_as_range(
        &mut self,
        from: u64,
        head: BlockHeader,
    ) -> Result<Update, FollowError> {
        let last = head.block.number;
        let reader = RangeReader { fetcher: &self.fetcher, socket: &self.socket };
        let store = &self.store;
        let cursor = self.cursor;
        let find_removed_cursor = async {
            let Some(cursor) = cursor else { return Ok(None) };
            let is_canonical = is_on_chain(reader.fetcher, store, cursor, head.block).await?;
            Ok::<_, FollowError>((!is_canonical).then_some(cursor))
        };
        let recheck =
            self.recheck.run(reader, store, cursor.map(|cursor| cursor.number), last, RECHECK_SLACK);
        let (missed, removed_cursor, fetched) =
            tokio::join!(recheck, find_removed_cursor, reader.up_to(from, head));
        if let Some(to) = missed? {
            return Ok(Update::Rollback { to });
        }
        if let Some(cursor) = removed_cursor? {
            return self.reorg(cursor, last).await;
        }
        let fetched = fetched?;
        self.recheck.schedule(from, last);
        to_update(fetched, last)
    }
}
