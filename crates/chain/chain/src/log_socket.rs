//! Learns from a WebSocket which blocks of a fast chain have logs, so that the logs of all others need not be requested.
//!
//! A subscription tells of a log at once, but services drop notifications without a sign. So the same connection also has a
//! filter, whose `eth_getFilterChanges` returns all logs since the last call, however many blocks have passed. A block
//! counts as empty only after the filter has said so. Only block numbers are taken from here: the logs themselves are read
//! from the endpoints of `chain.rpc`.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use alloy::primitives::Address;
use alloy::providers::{DynProvider, Provider as _, ProviderBuilder, WsConnect};
use alloy::pubsub::Subscription;
use alloy::rpc::types::{Filter, Log};
use alloy::transports::{TransportError, TransportErrorKind};
use iono_time::Backoff;
use serde_json::Value;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::{Notify, watch};
use tokio::task::JoinHandle;
use url::Url;

use crate::heads::Heads;
use crate::{ListedBlocks, Rpc};

/// The waits before the WebSocket is opened again.
const RECONNECT: Backoff = Backoff::doubling(Duration::from_secs(3), Duration::from_secs(60));
/// Up to this many unconfirmed blocks are read with one `eth_getLogs`, which free plans allow and which is quicker than
/// asking the filter.
const MAX_UNCONFIRMED_BLOCKS: u64 = 10;
/// A reader waits this long for the filter, and then reads all unconfirmed blocks.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(2);
/// The number of blocks with logs that are remembered. That is more than a follower ever reads again.
const MAX_REMEMBERED_BLOCKS: usize = 4_096;

/// What an open WebSocket has told.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Announcements {
    /// Nothing is known about the blocks before this one.
    pub(crate) first: u64,
    /// Up to this block, the filter has confirmed that no other blocks have logs.
    confirmed: u64,
    /// The blocks with logs, also those that a re-org has removed.
    pub(crate) blocks: BTreeSet<u64>,
    /// The highest block that a reader has asked about. No more is confirmed, whatever head the socket names.
    wanted: u64,
    /// The number of the filter's answers so far.
    confirmations: u64,
}

impl Announcements {
    fn after(head: u64) -> Self {
        let first = head.saturating_add(1);
        Self { first, confirmed: head, blocks: BTreeSet::new(), wanted: head, confirmations: 0 }
    }

    fn insert(&mut self, block: u64) {
        self.blocks.insert(block);
        if self.blocks.len() > MAX_REMEMBERED_BLOCKS
            && let Some(forgotten) = self.blocks.pop_first()
        {
            self.first = self.first.max(forgotten.saturating_add(1));
        }
    }

    /// The blocks of `from` to `last` whose logs have to be requested.
    fn needed_blocks(&self, from: u64, last: u64) -> ListedBlocks {
        let unknown = from..self.first.min(last + 1);
        let with_logs = self.blocks.range(from..).copied();
        ListedBlocks::new(self.confirmed.saturating_add(1), unknown.chain(with_logs).collect())
    }
}

/// The WebSocket of one follower. It opens at its first use, and never without `chain.ws`.
pub(crate) struct LogSocket {
    url: Option<Url>,
    listener: Arc<Listener>,
    task: OnceLock<JoinHandle<()>>,
}

impl LogSocket {
    pub(crate) fn new(rpc: &Rpc, contracts: &[Address]) -> Self {
        let listener = Listener {
            filter: Filter::new().address(contracts.to_vec()),
            timeout: rpc.config().timeout(),
            heads: rpc.heads().clone(),
            announcements: watch::Sender::default(),
            confirmation_wanted: Notify::new(),
        };
        Self { url: rpc.config().ws.clone(), listener: Arc::new(listener), task: OnceLock::new() }
    }

    /// What the socket has told; `None` while it is closed.
    pub(crate) fn announcements(&self) -> watch::Receiver<Option<Announcements>> {
        if let Some(url) = &self.url {
            self.task.get_or_init(|| tokio::spawn(Arc::clone(&self.listener).run(url.clone())));
        }
        self.listener.announcements.subscribe()
    }

    /// The blocks of `from` to `last` whose logs have to be requested: all of them while the socket is closed.
    pub(crate) async fn needed_blocks(&self, from: u64, last: u64) -> ListedBlocks {
        let mut announcements = self.announcements();
        let before = announcements.borrow().as_ref().map(|known| (known.confirmed, known.confirmations));
        if let Some((confirmed, confirmations)) = before
            && last.saturating_sub(confirmed) > MAX_UNCONFIRMED_BLOCKS
        {
            self.listener.change(|known| known.wanted = known.wanted.max(last));
            self.listener.confirmation_wanted.notify_one();
            let has_answered = |known: &Option<Announcements>| {
                known.as_ref().is_none_or(|known| known.confirmations != confirmations)
            };
            let answer = async { announcements.wait_for(has_answered).await.is_ok() };
            if tokio::time::timeout(CONFIRMATION_TIMEOUT, answer).await.is_err() {
                tracing::debug!("the WebSocket is slow to confirm its logs; reading all blocks");
            }
        }
        let known = announcements.borrow();
        known.as_ref().map(|known| known.needed_blocks(from, last)).unwrap_or_default()
    }

    /// Records that the blocks above `to` may have been replaced, so that the filter is asked about them again.
    pub(crate) fn note_rollback(&self, to: u64) {
        self.listener.change(|known| known.confirmed = known.confirmed.min(to));
    }
}

impl Drop for LogSocket {
    fn drop(&mut self) {
        if let Some(task) = self.task.get() {
            task.abort();
        }
    }
}

/// The task that keeps the WebSocket open.
struct Listener {
    filter: Filter,
    timeout: Duration,
    heads: Arc<Heads>,
    announcements: watch::Sender<Option<Announcements>>,
    confirmation_wanted: Notify,
}

/// An open WebSocket with its subscription and its filter.
struct Connection {
    provider: DynProvider,
    subscription: Subscription<Log>,
    /// The id is passed on as it came, since services differ in its form.
    filter_id: Value,
}

impl Listener {
    async fn run(self: Arc<Self>, url: Url) {
        let mut retries = RECONNECT.start();
        let mut has_warned = false;
        loop {
            let Err(error) = self.listen(&url).await;
            tracing::debug!(%error, "the WebSocket does not announce logs; polling goes on");
            let closed = self.announcements.send_replace(None);
            if closed.is_some_and(|known| known.confirmations > 0) {
                retries = RECONNECT.start();
                has_warned = false;
            } else if !has_warned {
                tracing::warn!(
                    "chain.ws does not answer, or lacks eth_subscribe or eth_newFilter for logs. Until it \
                     works, the daemon polls, which takes many more requests on this chain"
                );
                has_warned = true;
            }
            retries.wait().await;
        }
    }

    async fn listen(&self, url: &Url) -> Result<Infallible, TransportError> {
        let Connection { provider, subscription, filter_id } = self.in_time(self.open(url)).await?;
        tokio::select! {
            closed = self.receive(subscription) => closed,
            failed = self.confirm_on_demand(&provider, &filter_id) => failed,
        }
    }

    async fn open(&self, url: &Url) -> Result<Connection, TransportError> {
        // alloy still reconnects once by itself. The filter then has the logs of the gap, or fails and ends this connection.
        let socket = WsConnect::new(url.as_str()).with_max_retries(0);
        let provider =
            ProviderBuilder::new().disable_recommended_fillers().connect_ws(socket).await?.erased();
        let subscription = provider.subscribe_logs(&self.filter).await?;
        let filter_id = provider.raw_request("eth_newFilter".into(), (self.filter.clone(),)).await?;
        // The head is read last, so that both of them cover every later block.
        let head = provider.get_block_number().await?;
        self.announcements.send_replace(Some(Announcements::after(head)));
        Ok(Connection { provider, subscription, filter_id })
    }

    async fn receive(&self, mut subscription: Subscription<Log>) -> Result<Infallible, TransportError> {
        loop {
            match subscription.recv().await {
                Ok(Log { block_number: Some(block), .. }) => {
                    self.change(|known| known.insert(block));
                    self.heads.note_block(block);
                }
                // The filter has the logs that were dropped here.
                Ok(_) | Err(RecvError::Lagged(_)) => {}
                Err(RecvError::Closed) => return Err(TransportErrorKind::backend_gone()),
            }
        }
    }

    /// Asks the filter whenever a reader wants that. Readers may be cancelled, and the filter returns each log only once.
    async fn confirm_on_demand(
        &self,
        provider: &DynProvider,
        filter_id: &Value,
    ) -> Result<Infallible, TransportError> {
        loop {
            self.confirmation_wanted.notified().await;
            self.in_time(self.confirm(provider, filter_id)).await?;
        }
    }

    async fn confirm(&self, provider: &DynProvider, filter_id: &Value) -> Result<(), TransportError> {
        // The head is read first, so that the filter's answer reaches at least that far.
        let head = provider.get_block_number().await?;
        let logs: Option<Vec<Log>> =
            provider.raw_request("eth_getFilterChanges".into(), (filter_id.clone(),)).await?;
        self.change(|known| {
            for block in logs.iter().flatten().filter_map(|log| log.block_number) {
                known.insert(block);
            }
            known.confirmed = head.min(known.wanted);
            known.confirmations += 1;
        });
        Ok(())
    }

    async fn in_time<T>(
        &self,
        request: impl Future<Output = Result<T, TransportError>>,
    ) -> Result<T, TransportError> {
        let answer = tokio::time::timeout(self.timeout, request).await;
        answer.map_err(|_| TransportErrorKind::custom_str("no answer in time"))?
    }

    /// Changes the announcements of an open socket.
    fn change(&self, change: impl FnOnce(&mut Announcements)) {
        self.announcements.send_if_modified(|known| known.as_mut().map(change).is_some());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn needed(known: &Announcements, from: u64, last: u64) -> Vec<u64> {
        let listed = known.needed_blocks(from, last);
        (from..=last).filter(|block| listed.next_needed(*block) == *block).collect()
    }

    #[test]
    fn only_blocks_that_the_filter_has_confirmed_as_empty_are_skipped() {
        let mut known = Announcements::after(101);
        known.insert(105);
        assert_eq!(needed(&known, 103, 107), [103, 104, 105, 106, 107], "nothing is confirmed yet");
        known.confirmed = 108;
        assert_eq!(needed(&known, 100, 110), [100, 101, 105, 109, 110]);
    }

    #[test]
    fn blocks_that_were_forgotten_are_needed_again() {
        let mut known = Announcements::after(0);
        let last = 2 * (MAX_REMEMBERED_BLOCKS as u64 + 2);
        for block in (2..=last).step_by(2) {
            known.insert(block);
        }
        known.confirmed = last;
        assert_eq!(known.blocks.len(), MAX_REMEMBERED_BLOCKS);
        assert_eq!(needed(&known, 1, 8), [1, 2, 3, 4, 6, 8]);
    }
}
