//! The recent events of `FunctionBook`. Every call ends within an hour, so a restart reads only that hour again.

use std::collections::{BTreeMap, HashMap};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::{Address, B256};
use alloy::sol_types::SolEventInterface as _;
use anyhow::Result;
use iono_bindings::IFunctionBook::IFunctionBookEvents as Event;
use iono_chain::{Follower, Rpc, Update};
use iono_host::node::HostNode;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::watch;

const KEPT_TIME: Duration = Duration::from_secs(3_600);
/// The block time while it is unknown, and the shortest that counts.
const SHORTEST_BLOCK: Duration = Duration::from_millis(250);
/// A call may wait for this many confirmations.
const KEPT_BLOCKS: u64 = 256;

/// The newest block.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Head {
    /// 0 until the feed has caught up.
    pub(crate) number: u64,
    pub(crate) timestamp: u64,
    /// Counts re-orgs. After one, readers begin again.
    pub(crate) rollbacks: u64,
}

#[derive(Default)]
struct Recent {
    /// By function and block.
    events: HashMap<B256, BTreeMap<u64, Vec<Arc<Event>>>>,
    /// The block in which each call ended.
    ended: HashMap<B256, u64>,
    hashes: BTreeMap<u64, B256>,
}

#[derive(Default)]
pub(crate) struct Feed {
    head: watch::Sender<Head>,
    recent: Mutex<Recent>,
}

impl Feed {
    pub(crate) fn head(&self) -> Head {
        *self.head.borrow()
    }

    pub(crate) fn subscribe(&self) -> watch::Receiver<Head> {
        self.head.subscribe()
    }

    /// A function's events in these blocks, each with its block.
    pub(crate) fn events(&self, function: B256, blocks: RangeInclusive<u64>) -> Vec<(u64, Arc<Event>)> {
        let recent = self.recent.lock();
        let found = recent.events.get(&function).filter(|_| !blocks.is_empty()).map(|all| all.range(blocks));
        let of_block = |(block, events): (&u64, &Vec<Arc<Event>>)| {
            events.iter().map(|event| (*block, Arc::clone(event))).collect::<Vec<_>>()
        };
        found.into_iter().flatten().flat_map(of_block).collect()
    }

    pub(crate) fn has_ended(&self, call: B256) -> bool {
        self.recent.lock().ended.contains_key(&call)
    }

    pub(crate) fn hash(&self, block: u64) -> Option<B256> {
        self.recent.lock().hashes.get(&block).copied()
    }

    /// Forgets all, when it has stopped and has no readers.
    pub(crate) fn clear(&self) {
        *self.recent.lock() = Recent::default();
        self.head.send_replace(Head::default());
    }

    /// Follows the chain. Fails only if its store in memory does.
    pub(crate) async fn run(&self, host: &HostNode, rpc: &Rpc, book: Address) -> Result<()> {
        let kept = || {
            let block_time = rpc.interval((SHORTEST_BLOCK, 1));
            ((KEPT_TIME.as_millis() / block_time.as_millis()) as u64).max(KEPT_BLOCKS)
        };
        let start =
            host.view().head.number.saturating_sub(kept()).max(host.reader.address_book().start_block);
        // The future that opens a store is not `Send`.
        let open = || Handle::current().block_on(iono_database::connect("sqlite::memory:", "functions"));
        let store = tokio::task::spawn_blocking(open).await??;
        let follower = Follower::new(rpc, store.clone(), &host.config().chain, start, vec![book]).await?;
        let (mut follower, mut rollbacks, mut pruned_at) = (follower.secondary(), 0, start);
        loop {
            let update = follower.next().await?;
            follower.commit(&update, &[]).await?;
            match &update {
                Update::Rollback { to } => {
                    self.recent.lock().retain(0..=*to);
                    rollbacks += 1;
                }
                Update::Blocks { to, timestamp, logs, blocks, .. } => {
                    self.add(logs, blocks);
                    if to.number >= pruned_at + KEPT_BLOCKS {
                        pruned_at = to.number;
                        let first = to.number.saturating_sub(kept());
                        self.recent.lock().retain(first..=u64::MAX);
                        store
                            .prune_logs(
                                first.min(to.number.saturating_sub(2 * host.config().chain.finality_depth)),
                            )
                            .await?;
                    }
                    if update.is_caught_up() || self.head().number != 0 {
                        self.head.send_replace(Head { number: to.number, timestamp: *timestamp, rollbacks });
                    }
                }
            }
        }
    }

    fn add(&self, logs: &[iono_database::StoredLog], blocks: &[iono_database::BlockRef]) {
        let mut recent = self.recent.lock();
        recent.hashes.extend(blocks.iter().map(|block| (block.number, block.hash)));
        for stored in logs {
            let (Some(function), Ok(decoded)) = (stored.log.topics().get(1), Event::decode_log(&stored.log))
            else {
                continue;
            };
            if let Event::CallEnded(ended) = &decoded.data {
                recent.ended.insert(ended.call, stored.block);
            }
            recent
                .events
                .entry(*function)
                .or_default()
                .entry(stored.block)
                .or_default()
                .push(Arc::new(decoded.data));
        }
    }
}

impl Recent {
    fn retain(&mut self, blocks: RangeInclusive<u64>) {
        self.events.values_mut().for_each(|events| events.retain(|block, _| blocks.contains(block)));
        self.events.retain(|_, events| !events.is_empty());
        self.ended.retain(|_, block| blocks.contains(block));
        self.hashes.retain(|block, _| blocks.contains(block));
    }
}

/// Where a reader of the feed is.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Cursor {
    next: u64,
    rollbacks: u64,
}

impl Cursor {
    /// The blocks that have got their confirmations since the last call; all again after a re-org.
    pub(crate) fn advance(&mut self, head: Head, confirmations: u32) -> RangeInclusive<u64> {
        let first = if self.rollbacks == head.rollbacks { self.next } else { 0 };
        let last = (head.number + 1).saturating_sub(confirmations.into());
        *self = Self { next: first.max(last + 1), rollbacks: head.rollbacks };
        first..=last
    }
}
