//! Reads a follower's next update from the chain.
//!
//! Far behind the head, the follower reads final blocks in long ranges. Near the head it reads block by block, and
//! finds re-orgs by the parent hashes. A recheck reads the logs of recent blocks again, since an endpoint may deliver
//! some late.

use std::time::Instant;

use iono_database::BlockRef;

use super::Follower;
use super::update::{Update, to_update};
use crate::backlog::EndpointLimits;
use crate::error::{FetchError, FollowError};
use crate::fetch::{FetchedRange, Fetcher};
use crate::header::BlockHeader;
use crate::heads::SeenHead;
use crate::range_reader::RangeReader;
use crate::recheck::FIRST_RECHECK_DEPTH;
use crate::reorg::{is_on_chain, last_common_block};
use crate::store_binding::bind_store;

/// Blocks at the head that are read one by one; older ones are read by ranges, with fewer requests. Logs of this depth
/// count as indexed.
const NEAR_HEAD_BLOCKS: u64 = FIRST_RECHECK_DEPTH;

/// Blocks by which a recheck may be late while new blocks arrive.
pub(super) const RECHECK_SLACK: u64 = 16;

impl Follower {
    /// Reads the chain once, at the head after a wait; `None` when there is nothing new.
    pub(super) async fn read_next(&mut self) -> Result<Option<Update>, FollowError> {
        let from = self.next_block();
        if self.final_ranges.begin_at(from) {
            return self.next_final_range().await.map(Some);
        }
        self.final_ranges.clear();

        // Check that the store belongs to this chain, and that it lacks no old logs of the followed contracts.
        self.bind_store().await?;
        if let Some(coverage) = &mut self.coverage
            && let Some(to) = coverage.find_gap(&self.fetcher, self.cursor).await?
        {
            return Ok(Some(Update::Rollback { to }));
        }

        // Get a head. If all blocks up to the last head are read, first do the rechecks that are due, and then wait for
        // a new one.
        let head = match self.last_head {
            Some(last_head) if last_head.header.block.number < from => {
                if let Some(to) = self.recheck_between_blocks(last_head.header.block.number).await? {
                    return Ok(Some(Update::Rollback { to }));
                }
                self.wait_for_head(last_head).await?
            }
            _ => self.heads.request().await?,
        };
        self.last_head = Some(head);
        self.set_gauge("iono_chain_head", head.header.block.number);
        self.note_distance(from, head);

        // Read towards that head, as one range on a fast chain.
        self.heads.check_block_time(head.header).await;
        if self.reads_as_range(from, head.header) {
            return self.read_as_range(from, head.header).await.map(Some);
        }
        self.read_up_to(from, head.header).await
    }

    /// Rests if that is allowed, and then waits for a head that is read later than `last_head`.
    async fn wait_for_head(&mut self, last_head: SeenHead) -> Result<SeenHead, FollowError> {
        match self.rest(last_head).await? {
            Some(read_by_another_follower) => Ok(read_by_another_follower),
            None => Ok(self.heads.after(last_head).await?),
        }
    }

    /// Compares the next block to read with a head that was just read, and warns once if the follower does not keep up.
    fn note_distance(&mut self, from: u64, head: SeenHead) {
        let blocks = (head.header.block.number + 1).saturating_sub(from);
        let longest_range = self.fetcher.longest_range();
        let endpoint = EndpointLimits { round_trip: head.round_trip, longest_range };
        let backlog = self.backlog_tracker.record(blocks, endpoint, Instant::now());
        if backlog.is_stuck() && !self.backlog.is_stuck() {
            tracing::warn!("{backlog}");
        }
        self.backlog = backlog;
    }

    /// Reads the logs of earlier blocks again if a recheck is due. A failed request is repeated after the next poll.
    /// New blocks wait for it only when [`RECHECK_SLACK`] is used up. Returns the block to roll back to, if the store
    /// lacks logs.
    async fn recheck_between_blocks(&mut self, head: u64) -> Result<Option<u64>, FollowError> {
        let cursor = self.cursor.map(|cursor| cursor.number);
        let reader = RangeReader { fetcher: &self.fetcher, socket: &self.socket };
        let no_slack = 0;
        match self.recheck.run(reader, &self.store, cursor, head, no_slack).await {
            Err(FollowError::Fetch(error)) => {
                tracing::debug!(?error, "recent blocks cannot be read again yet");
                Ok(None)
            }
            result => result,
        }
    }

    /// Reads the next blocks towards `head`.
    async fn read_up_to(&mut self, from: u64, head: BlockHeader) -> Result<Option<Update>, FollowError> {
        let last = head.block.number;
        let has_new_blocks = head.block.number >= from;
        let cached = self.fetcher.already_read(from, head);
        // Look for a re-org. Near the head, `read_new_blocks` finds it by a parent hash, without another request.
        // Otherwise the cursor's block is compared with the chain here.
        let is_near = has_new_blocks && (cached.is_some() || last - from <= NEAR_HEAD_BLOCKS);
        if !is_near
            && let Some(cursor) = self.cursor
            && !is_on_chain(&self.fetcher, &self.store, cursor, head.block).await?
        {
            return self.reorg(cursor, last).await.map(Some);
        }
        if !has_new_blocks {
            return Ok(self.first_caught_up(head));
        }

        // Far behind the head, read the final blocks in parallel ranges.
        let last_final = last.saturating_sub(self.finality_depth());
        // But fewer final blocks than the finality depth are read together with the later ones. Otherwise, with a slow
        // endpoint, as many would become final during each read, and the head would never be reached.
        if !is_near && from + self.finality_depth() <= last_final {
            self.recheck.reset();
            self.final_ranges.start(from, last_final);
            return self.next_final_range().await.map(Some);
        }

        self.read_new_blocks(from, head, cached).await.map(Some)
    }

    /// Reads the blocks from `from` towards `head`, and does the rechecks of older ones meanwhile. `cached` has these
    /// blocks if another follower has read them. The result is a rollback if a recheck finds the store wrong, or if the
    /// first new block is no child of the cursor's.
    async fn read_new_blocks(
        &mut self,
        from: u64,
        head: BlockHeader,
        cached: Option<FetchedRange>,
    ) -> Result<Update, FollowError> {
        let last = head.block.number;
        // Cached blocks were read when each was new, so their rechecks are scheduled as if `from` had been the head.
        let head_when_read = if cached.is_some() { from } else { last };
        let fetcher = &self.fetcher;
        let cursor = self.cursor.map(|cursor| cursor.number);
        let fetch = async {
            match cached {
                Some(fetched) => Ok(fetched),
                None => fetch_recent(fetcher, from, head).await,
            }
        };
        let reader = RangeReader { fetcher, socket: &self.socket };
        let (rollback, fetched) =
            tokio::join!(self.recheck.run(reader, &self.store, cursor, last, RECHECK_SLACK), fetch);
        if let Some(to) = rollback? {
            return Ok(Update::Rollback { to });
        }
        let fetched = fetched?;
        if let (Some(cursor), Some(first)) = (self.cursor, fetched.blocks.first())
            && first.block.number == from
            && first.parent != cursor.hash
        {
            return self.reorg(cursor, last).await;
        }
        self.recheck.schedule(from, head_when_read);
        to_update(fetched, last)
    }

    async fn next_final_range(&mut self) -> Result<Update, FollowError> {
        let fetched = self.final_ranges.next().await?;
        let head_at_start = self.final_ranges.last() + self.finality_depth();
        to_update(fetched, head_at_start)
    }

    /// Binds the store to the chain, once.
    async fn bind_store(&mut self) -> Result<(), FollowError> {
        if let Some(deployment) = &self.unbound_deployment {
            bind_store(&self.fetcher, &self.store, deployment).await?;
            self.unbound_deployment = None;
        }
        Ok(())
    }

    /// An update without blocks after a start at the head, so that the caller knows at once that it has caught up.
    fn first_caught_up(&mut self, head: BlockHeader) -> Option<Update> {
        let to = self.cursor.filter(|cursor| *cursor == head.block && !self.reported_head)?;
        Some(Update::Blocks {
            from: to.number + 1,
            to,
            timestamp: head.timestamp.as_secs(),
            head: head.block.number,
            logs: Vec::new(),
            blocks: Vec::new(),
        })
    }

    /// The rollback after a re-org has removed the cursor's block.
    pub(super) async fn reorg(&self, cursor: BlockRef, head: u64) -> Result<Update, FollowError> {
        let common = last_common_block(&self.fetcher, &self.store, cursor.number, head).await?;
        Ok(Update::Rollback { to: common.unwrap_or(self.start.saturating_sub(1)) })
    }
}

/// Reads blocks from `from` on, which need not be final: up to the head, or only a range of them when there are more than
/// the endpoint accepts.
async fn fetch_recent(fetcher: &Fetcher, from: u64, head: BlockHeader) -> Result<FetchedRange, FetchError> {
    let first_near = head.block.number.saturating_sub(NEAR_HEAD_BLOCKS);
    if from >= first_near {
        return fetcher.near_head(from, head).await;
    }
    let range_end = fetcher.range_end(from, first_near - 1);
    let range = fetcher.recent_range(from, range_end);
    if range_end + 1 < first_near {
        return range.await;
    }
    // The newest blocks belong to the same update. On a fast chain more of them arrive during each read, so an update that
    // left them for the next one would never reach the head.
    let (range, newest) = tokio::try_join!(range, fetcher.near_head(first_near, head))?;
    range.followed_by(newest)
}
