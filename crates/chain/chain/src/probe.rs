//! Asks for new logs on behalf of all followers of a daemon that rest without a WebSocket, with one request every two
//! seconds however many they are.
//!
//! On a chain with several blocks a second, the follower of an idle daemon rests: it reads no new blocks until one of
//! them has a log for it.

use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use alloy::eips::BlockNumberOrTag;
use alloy::providers::{DynProvider, Provider as _};
use alloy::transports::TransportError;
use iono_database::StoredLog;
use parking_lot::Mutex;

use crate::LogSelection;
use crate::rpc_log::RpcLog;

/// The time between two requests. With the reads of the head, it keeps a daemon below a request a second.
pub(crate) const PROBE_INTERVAL: Duration = Duration::from_secs(2);

/// Polls for new logs while followers rest. It has no task of its own: the follower that waits first sends the request
/// for all.
pub(crate) struct Probe {
    provider: DynProvider,
    interests: Mutex<Vec<Weak<Interest>>>,
    /// The last response to a poll. It is locked by the follower that waits.
    last_answer: tokio::sync::Mutex<Option<LogsResponse>>,
}

/// The logs that would end one follower's rest.
struct Interest {
    selection: LogSelection,
    from: u64,
}

struct LogsResponse {
    requested_at: Instant,
    logs: Vec<StoredLog>,
}

/// One follower's part in the requests, which ends when this is dropped.
pub(crate) struct Watcher<'a> {
    probe: &'a Probe,
    interest: Arc<Interest>,
    /// Requests up to this time were either sent without this follower's interest, or it has seen their answers.
    seen_until: Instant,
}

impl Probe {
    pub(crate) fn new(provider: DynProvider) -> Self {
        Self { provider, interests: Mutex::default(), last_answer: tokio::sync::Mutex::default() }
    }

    /// Has the coming requests cover these logs, from this block on.
    pub(crate) fn watch(&self, selection: LogSelection, from: u64) -> Watcher<'_> {
        let interest = Arc::new(Interest { selection, from });
        let mut interests = self.interests.lock();
        interests.retain(|interest| interest.strong_count() > 0);
        interests.push(Arc::downgrade(&interest));
        Watcher { probe: self, interest, seen_until: Instant::now() }
    }

    async fn request(&self) -> Result<LogsResponse, TransportError> {
        let requested_at = Instant::now();
        let interests: Vec<Arc<Interest>> = self.interests.lock().iter().filter_map(Weak::upgrade).collect();
        let from = interests.iter().map(|interest| interest.from).min().unwrap_or_default();
        let filter = LogSelection::common_filter_of_all(interests.iter().map(|interest| &interest.selection));
        drop(interests);
        let range = filter.from_block(from).to_block(BlockNumberOrTag::Latest);
        let logs: Vec<RpcLog> = self.provider.raw_request("eth_getLogs".into(), (range,)).await?;
        let logs = logs.into_iter().map(RpcLog::into_stored).collect::<Result<_, _>>()?;
        Ok(LogsResponse { requested_at, logs })
    }
}

impl Watcher<'_> {
    /// Waits for the next answer, and returns the blocks in which it has logs for this follower. May be cancelled.
    pub(crate) async fn next_blocks(&mut self) -> Result<Vec<u64>, TransportError> {
        let mut last_answer = self.probe.last_answer.lock().await;
        let unseen = last_answer.take().filter(|answer| answer.requested_at > self.seen_until);
        let answer = match unseen {
            Some(answer) => answer,
            None => {
                tokio::time::sleep_until((self.seen_until + PROBE_INTERVAL).into()).await;
                self.probe.request().await?
            }
        };
        let answer = last_answer.insert(answer);
        self.seen_until = answer.requested_at;
        let selected = answer.logs.iter().filter(|stored| self.interest.selection.contains(&stored.log));
        Ok(selected.map(|stored| stored.block).collect())
    }
}
