//! Reads the recent blocks of a fast chain as ranges, with a number of requests that does not grow with the blocks.
//!
//! A fast chain is one that makes several blocks a second. Its follower may have a WebSocket that announces logs, and
//! so tells which blocks need no request.

use alloy::transports::TransportError;
use iono_database::StoredLog;

use crate::ListedBlocks;
use crate::error::FetchError;
use crate::fetch::{FetchedRange, Fetcher};
use crate::header::BlockHeader;
use crate::log_socket::LogSocket;

/// The most `eth_getLogs` in one read. A failure repeats them all, and the daemon sees no progress meanwhile.
const MAX_REQUESTS: usize = 32;

/// The ways in which one follower can read logs.
#[derive(Clone, Copy)]
pub(crate) struct RangeReader<'a> {
    pub(crate) fetcher: &'a Fetcher,
    pub(crate) socket: &'a LogSocket,
}

impl RangeReader<'_> {
    /// Logs of blocks `from` to `last`, or to an earlier block if those take too many requests; with the last block.
    /// Blocks that the WebSocket knows to be empty take none.
    pub(crate) async fn logs(self, from: u64, last: u64) -> Result<(Vec<StoredLog>, u64), TransportError> {
        let needed = self.socket.needed_blocks(from, last, &[]).await;
        self.logs_of(&needed, from, last).await
    }

    /// As [`RangeReader::logs`], for a second read of blocks whose logs in the store are `stored`. A block for which
    /// the WebSocket has announced no other logs is not requested: its stored logs are returned, as far as the
    /// WebSocket has announced them too. The logs are in no order, and may be repeated.
    pub(crate) async fn logs_again(
        self,
        from: u64,
        last: u64,
        stored: &[StoredLog],
    ) -> Result<(Vec<StoredLog>, u64), TransportError> {
        let needed = self.socket.needed_blocks(from, last, stored).await;
        let (mut logs, end) = self.logs_of(&needed, from, last).await?;
        let is_skipped = |log: &StoredLog| needed.next_needed(log.block) != log.block;
        let announced = stored.iter().filter(|log| is_skipped(log) && self.socket.has_announced(log));
        logs.extend(announced.cloned());
        Ok((logs, end))
    }

    async fn logs_of(
        self,
        needed: &ListedBlocks,
        from: u64,
        last: u64,
    ) -> Result<(Vec<StoredLog>, u64), TransportError> {
        let mut logs = Vec::new();
        let mut next = from;
        for _ in 0..MAX_REQUESTS {
            let first = needed.next_needed(next);
            if first > last {
                return Ok((logs, last));
            }
            let (found, end) = self.fetcher.logs(first, self.fetcher.range_end(first, last)).await?;
            logs.extend(found);
            next = end + 1;
        }
        Ok((logs, next - 1))
    }

    /// Blocks `from` to the head, or fewer. If a re-org replaces some of them meanwhile, it also replaces the head, which
    /// the follower checks in its next read.
    pub(crate) async fn up_to(self, from: u64, head: BlockHeader) -> Result<FetchedRange, FetchError> {
        let (logs, last) = self.logs(from, head.block.number).await?;
        if last == head.block.number {
            return Ok(FetchedRange { from, blocks: vec![head], logs });
        }
        // This header is read after the logs, so only an unchanged head shows that both are of one chain.
        let end = self.fetcher.existing_header(last).await?;
        if self.fetcher.existing_header(head.block.number).await?.block != head.block {
            return Err(FetchError::Inconsistent);
        }
        Ok(FetchedRange { from, blocks: vec![end], logs })
    }
}
