//! Lets the follower of an idle daemon sleep on a fast chain until there is a new log. The WebSocket tells of that for
//! free. Without one, a single request every two seconds asks for it.
//!
//! A fast chain is one that makes several blocks a second. The follower's sleep is called a rest, and the shared
//! request that polls for logs is the probe.

use std::collections::BTreeSet;

use alloy::transports::TransportError;

use crate::announcements::Announcements;
use crate::probe::{PROBE_INTERVAL, Watcher};
use crate::range_reader::RangeReader;

/// A request for new logs covers all blocks of a rest, so it is not tried on an endpoint that allows fewer than this.
const MIN_PROBE_RANGE: u64 = 500;

/// The blocks in which a log would be news to a follower.
pub(crate) struct UnreadBlocks {
    /// The first of these blocks. It is before the follower's next block, since an endpoint may have kept back the logs
    /// of its newest ones.
    pub(crate) from: u64,
    /// The blocks after `from`, or at it, whose logs the follower has already.
    pub(crate) except: BTreeSet<u64>,
}

impl UnreadBlocks {
    fn contains(&self, block: u64) -> bool {
        block >= self.from && !self.except.contains(&block)
    }

    fn has_announced_log(&self, announced: &Announcements) -> bool {
        announced.blocks_from(self.from).any(|block| self.contains(block))
    }
}

/// Returns when one of these blocks has a log, or when that cannot be found out. The follower then reads as usual.
pub(crate) async fn wait_for_log(reader: RangeReader<'_>, unread: &UnreadBlocks) {
    if let Err(error) = watch_blocks(reader, unread).await {
        tracing::debug!(%error, "new logs cannot be asked for; reading the chain");
    }
}

async fn watch_blocks(reader: RangeReader<'_>, unread: &UnreadBlocks) -> Result<(), TransportError> {
    let mut announcements = reader.socket.announcements();
    let mut watcher = reader.fetcher.watch_logs(unread.from);
    loop {
        let first_announced = announcements.borrow_and_update().as_ref().map(|known| known.first);
        if let Some(first_announced) = first_announced {
            if has_log_before(reader, unread, first_announced).await? {
                return Ok(());
            }
            // A socket that has closed and opened again has a gap as well.
            let ends_rest = |known: &Option<Announcements>| {
                known
                    .as_ref()
                    .is_none_or(|known| known.first != first_announced || unread.has_announced_log(known))
            };
            let _ = announcements.wait_for(ends_rest).await;
            return Ok(());
        }
        let is_over = tokio::select! {
            may_have_log = may_have_log(reader, &mut watcher, unread) => may_have_log?,
            // The socket may have opened.
            Ok(()) = announcements.changed() => false,
        };
        if is_over {
            return Ok(());
        }
    }
}

/// Whether an unread block from before the WebSocket opened has a log. Also true if not all of them could be read.
async fn has_log_before(
    reader: RangeReader<'_>,
    unread: &UnreadBlocks,
    first_announced: u64,
) -> Result<bool, TransportError> {
    if first_announced <= unread.from {
        return Ok(false);
    }
    let (logs, last) = reader.logs(unread.from, first_announced - 1).await?;
    let is_incomplete = last + 1 < first_announced;
    Ok(is_incomplete || logs.iter().any(|log| unread.contains(log.block)))
}

/// Waits for the probe's next answer, and returns whether an unread block has a log. On an endpoint whose ranges are
/// too short for the probe, it waits for one interval and assumes that there is one.
async fn may_have_log(
    reader: RangeReader<'_>,
    watcher: &mut Watcher<'_>,
    unread: &UnreadBlocks,
) -> Result<bool, TransportError> {
    if reader.fetcher.longest_range() < MIN_PROBE_RANGE {
        tokio::time::sleep(PROBE_INTERVAL).await;
        return Ok(true);
    }
    let blocks = watcher.next_blocks().await?;
    Ok(blocks.into_iter().any(|block| unread.contains(block)))
}
