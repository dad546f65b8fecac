//! Reads the logs of recent blocks a second and a third time. A load-balanced endpoint returns no logs for a block
//! that the node behind it has not indexed yet, and a lease that starts with such a log must not be lost.

use std::sync::Arc;

use iono_database::{LogQuery, SharedStore};

use crate::ChainError;
use crate::error::{FetchError, FollowError};
use crate::fetch::Fetcher;
use crate::heads::Heads;

/// Depth at which logs are first read again.
pub(crate) const FIRST_RECHECK_DEPTH: u64 = 4;
/// On a chain with regular blocks, a request covers more blocks than this.
const MIN_REGULAR_BATCH: u64 = 8;

/// Progress of both rechecks.
pub(crate) struct Recheck {
    /// Depth below the head, and the next block to read again at that depth; `None` before any was read near the
    /// head.
    passes: [(u64, Option<u64>); 2],
    heads: Arc<Heads>,
}

impl Recheck {
    /// Rechecks at a depth of a few blocks, and again when blocks are `finality` deep.
    pub(crate) fn new(finality: u64, heads: Arc<Heads>) -> Self {
        Self { passes: [(FIRST_RECHECK_DEPTH, None), (finality, None)], heads }
    }

    /// Schedules blocks `from` to `head`, which were just read; those that are deep enough already need no
    /// recheck.
    pub(crate) fn schedule(&mut self, from: u64, head: u64) {
        for (depth, next) in &mut self.passes {
            next.get_or_insert(from.max((head + 1).saturating_sub(*depth)));
        }
    }

    /// Cancels all rechecks: the blocks that are read now are final.
    pub(crate) fn reset(&mut self) {
        for (_, next) in &mut self.passes {
            *next = None;
        }
    }

    /// Reads again the blocks up to `cursor` that are due. Returns the highest stored block before a log that the
    /// store lacks. May run `slack` blocks late, so that new blocks do not wait for old ones.
    pub(crate) async fn run(
        &mut self,
        fetcher: &Fetcher,
        store: &SharedStore,
        cursor: Option<u64>,
        head: u64,
        slack: u64,
    ) -> Result<Option<u64>, FollowError> {
        let is_regular = self.heads.block_time().is_some();
        for (depth, next) in &mut self.passes {
            let (Some(from), Some(cursor)) = (*next, cursor) else { continue };
            let due = head.saturating_sub(*depth).min(cursor);
            // Several blocks with one request; few on other chains, where the next block may never come.
            let batch = if is_regular { (*depth / 2).max(MIN_REGULAR_BATCH) } else { (*depth / 4).max(1) };
            if due < from + batch + slack {
                continue;
            }
            let (logs, last) =
                fetcher.logs(from, fetcher.range_end(from, due)).await.map_err(FetchError::from)?;
            let query = LogQuery::blocks(from..=last);
            let stored = store.logs(&query).await.map_err(ChainError::from)?;
            // A stored log that is missing now is the endpoint's fault, or a re-org, which the headers show.
            if let Some(missed) = logs.iter().find(|log| !stored.contains(log)) {
                metrics::counter!("iono_chain_late_logs_total").increment(1);
                tracing::warn!(block = missed.block, "the RPC had kept logs back; reading that block again");
                let blocks = store.blocks().await.map_err(ChainError::from)?;
                fetcher.note_late_logs();
                *next = Some(last + 1);
                return Ok(Some(
                    blocks.iter().find(|block| block.number < missed.block).map_or(0, |block| block.number),
                ));
            }
            *next = Some(last + 1);
        }
        Ok(None)
    }
}
