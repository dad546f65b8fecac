//! Follows the contracts' logs: every canonical log once and in order, across restarts, outages and re-orgs.
//! [`Follower::next`] returns an update and [`Follower::commit`] stores it together with the caller's own changes;
//! a process that dies in between receives the update again.
//!
//! The cursor is the last block that was committed, and the head is the chain's newest block. The module `reading`
//! reads the blocks between them.
//!
//! A fast chain makes several blocks a second. There a number of standard blocks, as in the settings, is multiplied by
//! the [`BlockScale`], and the follower may rest: it reads no new blocks until there is a log.

mod fast_chain;
mod reading;
mod update;

use std::sync::Arc;
use std::time::{Duration, Instant};

use iono_database::{Batch, BlockRef, Change, LogQuery, SharedStore};
use iono_tasks::{Backoff, Retries};
use iono_telemetry::fail_point;

pub use self::update::Update;
use crate::backlog::{Backlog, BacklogTracker};
use crate::coverage::{Coverage, Restart};
use crate::error::{FetchError, FollowError};
use crate::fetch::Fetcher;
use crate::final_ranges::FinalRanges;
use crate::heads::{Heads, SeenHead};
use crate::log_socket::LogSocket;
use crate::recheck::Recheck;
use crate::{BlockScale, ChainError, ListedBlocks, LogSelection, Rpc};

/// The waits between attempts during an outage.
const RETRY: Backoff = Backoff::doubling(Duration::from_millis(50), Duration::from_secs(5));

/// Reads one chain into one store. Followers over one [`Rpc`] share their requests for new blocks.
pub struct Follower {
    /// Requests headers and logs.
    fetcher: Fetcher,
    /// On a fast chain, tells which blocks have logs.
    socket: LogSocket,
    store: SharedStore,
    /// The first block to read into an empty store.
    start: u64,
    /// The configured finality depth, in standard blocks.
    standard_finality: u64,
    /// The scale that the store has. A commit writes the measured one if that differs.
    stored_scale: BlockScale,
    heads: Arc<Heads>,
    /// The head of the last read.
    last_head: Option<SeenHead>,
    /// The last committed block; `None` for an empty store.
    cursor: Option<BlockRef>,
    /// The ranges of final blocks that are being read ahead, while the follower is far behind.
    final_ranges: FinalRanges,
    recheck: Recheck,
    retries: Retries,
    backlog: Backlog,
    backlog_tracker: BacklogTracker,
    /// An update that reaches the head was returned at least once.
    reported_head: bool,
    /// Whether the metrics show this follower's position.
    has_metrics: bool,
    /// Chain id and contract; `None` once the store is bound to the chain, at the first answer of an endpoint.
    unbound_deployment: Option<String>,
    /// Tracks whose logs the store has; `None` unless earlier logs of added contracts are read.
    coverage: Option<Coverage>,
    /// Until when the next update may wait for a log.
    rest_ends: Option<Instant>,
}

impl Follower {
    /// Continues after the store's cursor, or begins at `start`.
    ///
    /// # Errors
    /// When the store fails. A store of another deployment is refused later, by [`Follower::next`].
    pub async fn new(
        rpc: &Rpc,
        store: SharedStore,
        config: &crate::ChainConfig,
        start: u64,
        selection: impl Into<LogSelection>,
    ) -> Result<Self, ChainError> {
        let selection = selection.into();
        let contract = selection.contracts().first().copied().unwrap_or_default();
        let cursor = store.cursor().await?;
        let stored_scale = BlockScale::stored_in(&store).await?;
        rpc.heads().restore_scale(stored_scale);
        rpc.recent_blocks().add_contracts(selection.contracts());
        let socket = LogSocket::new(rpc, selection.filters());
        // Every block before the socket opens has to be requested, and a follower's second read may be a minute away.
        if stored_scale.is_above_one() {
            socket.open();
        }
        let fetcher = Fetcher::new(rpc, selection);
        Ok(Self {
            final_ranges: FinalRanges::new(fetcher.clone()),
            fetcher,
            socket,
            store,
            start,
            standard_finality: config.finality_depth,
            stored_scale,
            heads: rpc.heads().clone(),
            last_head: None,
            cursor,
            recheck: Recheck::new(config.finality_depth, rpc.heads().clone()),
            retries: RETRY.start(),
            backlog: Backlog::default(),
            backlog_tracker: BacklogTracker::default(),
            reported_head: false,
            has_metrics: true,
            unbound_deployment: Some(format!("{}:{contract}", rpc.chain_id())),
            coverage: None,
            rest_ends: None,
        })
    }

    /// Marks this follower as a daemon's second one, which reports no metrics.
    #[must_use]
    pub fn secondary(self) -> Self {
        Self { has_metrics: false, ..self }
    }

    /// Skips the final blocks that are not needed.
    #[must_use]
    pub fn with_listed_blocks(mut self, listed: ListedBlocks) -> Self {
        self.fetcher.listed = Arc::new(listed);
        Self { final_ranges: FinalRanges::new(self.fetcher.clone()), ..self }
    }

    /// Also reads the earlier logs of contracts that the store has not followed so far: the first update is then a
    /// rollback to before them. For stores that keep all logs.
    #[must_use]
    pub fn with_added_contracts(self) -> Self {
        let contracts = self.fetcher.contracts().to_vec();
        let coverage = Coverage::new(self.store.clone(), contracts, self.start, self.finality_depth());
        Self { coverage: Some(coverage), ..self }
    }

    /// From now on, reads old blocks with only a small part of an endpoint's rate limit.
    pub fn backfill_in_background(&mut self, rpc: &Rpc) {
        let mut fetcher = Fetcher::new(&rpc.in_background(), self.fetcher.selection().clone());
        fetcher.listed = Arc::clone(&self.fetcher.listed);
        self.final_ranges = FinalRanges::new(fetcher);
    }

    /// Ends [`Follower::backfill_in_background`].
    pub fn backfill_in_foreground(&mut self) {
        self.final_ranges = FinalRanges::new(self.fetcher.clone());
    }

    /// The last committed block.
    #[must_use]
    pub fn cursor(&self) -> Option<BlockRef> {
        self.cursor
    }

    /// How many blocks count as one; see [`Rpc::block_scale`].
    #[must_use]
    pub fn block_scale(&self) -> BlockScale {
        self.heads.scale()
    }

    /// The number of this chain's blocks after which no re-org is expected.
    #[must_use]
    pub fn finality_depth(&self) -> u64 {
        self.block_scale().blocks(self.standard_finality)
    }

    /// How far the last update was from the head, and why if the follower does not keep up.
    #[must_use]
    pub fn backlog(&self) -> Backlog {
        self.backlog
    }

    /// Waits for the next update, also during outages of the RPC. May be cancelled and called again (`select!`);
    /// until an update is committed, the same blocks are returned again.
    ///
    /// # Errors
    /// Only when the store fails or belongs to another chain.
    pub async fn next(&mut self) -> Result<Update, ChainError> {
        loop {
            match self.read_next().await {
                Ok(Some(update)) => {
                    self.retries = RETRY.start();
                    self.end_rest();
                    self.note_progress(&update);
                    return Ok(update);
                }
                Ok(None) => self.retries = RETRY.start(),
                Err(FollowError::Store(error)) => return Err(error),
                Err(FollowError::Fetch(error)) => {
                    match error {
                        FetchError::Inconsistent => {
                            tracing::debug!(
                                "the chain changed while it was read, or an endpoint lags behind"
                            );
                        }
                        FetchError::Rpc(error) => tracing::debug!(%error, "the RPC failed; trying again"),
                    }
                    self.retries.wait().await;
                }
            }
        }
    }

    /// Stores an update and the caller's changes in one transaction; after an error it may be called again.
    ///
    /// # Errors
    /// When the store fails, or when the update is not the next one.
    pub async fn commit(&mut self, update: &Update, changes: &[Change]) -> Result<(), ChainError> {
        let last_block = match update {
            Update::Rollback { to } => *to,
            Update::Blocks { to, .. } => to.number,
        };
        // The follower's own records are stored in the same transaction: whose logs the store has, and a changed scale.
        let mut changes = changes.to_vec();
        if let Some(coverage) = &self.coverage {
            changes.push(coverage.record(last_block, &self.fetcher)?);
        }
        let scale = self.block_scale();
        if scale != self.stored_scale {
            changes.push(scale.to_change()?);
        }
        let changes = changes.as_slice();
        match update {
            Update::Rollback { to } => self.roll_back(*to, changes).await?,
            Update::Blocks { from, to, logs, blocks, .. } => {
                let next = self.next_block();
                if *from != next {
                    return Err(ChainError::OutOfOrder { from: *from, next });
                }
                fail_point("chain.before_apply");
                let batch = Batch {
                    from: *from,
                    blocks,
                    logs,
                    changes,
                    forget_below: to.number.saturating_sub(2 * self.finality_depth()),
                };
                self.store.apply(&batch).await?;
                fail_point("chain.after_apply");
                self.cursor = Some(*to);
                self.set_gauge("iono_chain_cursor", to.number);
            }
        }
        self.stored_scale = scale;
        Ok(())
    }

    /// Removes the blocks above `to` from the store, and drops what was read or planned for them.
    async fn roll_back(&mut self, to: u64, changes: &[Change]) -> Result<(), ChainError> {
        fail_point("chain.before_rollback");
        let restart = self.coverage.as_ref().and_then(|coverage| coverage.restart);
        if let Some(Restart::Forgotten(block)) = restart {
            // The follower goes back for the old logs of an added contract, to a block whose hash the store no longer
            // has. That block is stored again, so that it becomes the cursor.
            let logs = &self.store.logs(&LogQuery::blocks(to..=to)).await?;
            self.store.apply(&Batch { from: to, blocks: &[block], logs, changes, forget_below: 0 }).await?;
        } else {
            self.store.rollback(to, changes).await?;
        }
        self.cursor = self.store.cursor().await?;
        self.final_ranges.clear();
        self.heads.note_rollback();
        self.recheck.note_rollback(to);
        self.socket.note_rollback(to);
        if let Some(coverage) = &mut self.coverage {
            coverage.restart = None;
            coverage.is_complete = true;
        }
        let counts_as_reorg = self.has_metrics && restart.is_none();
        metrics::counter!("iono_chain_reorgs_total").increment(counts_as_reorg.into());
        Ok(())
    }

    fn set_gauge(&self, gauge: &'static str, block: u64) {
        if self.has_metrics {
            metrics::gauge!(gauge).set(block as f64);
        }
    }

    /// The block after the cursor.
    fn next_block(&self) -> u64 {
        self.cursor.map_or(self.start, |cursor| cursor.number + 1)
    }

    fn note_progress(&mut self, update: &Update) {
        if update.is_caught_up() {
            self.reported_head = true;
            self.backlog = Backlog::default();
            self.backlog_tracker.reset();
        } else if let Update::Blocks { to, head, .. } = update {
            self.backlog = self.backlog.with_blocks(head - to.number);
        }
    }
}
