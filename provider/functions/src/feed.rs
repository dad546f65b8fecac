//! The recent events of `FunctionBook`. Every call ends within an hour, so a restart reads only that hour again.
//!
//! On a fast chain the feed rests until the contract has a new log, so its head can be 45 seconds old. A task that
//! needs a block without a log asks for it with [`Context::wait_for_block_at`](crate::context::Context::wait_for_block_at).

use std::collections::{BTreeMap, HashMap};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy::primitives::{Address, B256};
use alloy::sol_types::SolEventInterface as _;
use anyhow::Result;
use iono_bindings::IFunctionBook::IFunctionBookEvents as Event;
use iono_chain::{Follower, LogSelection, MAX_REST, Rpc, Update};
use iono_database::{BlockRef, StoredLog};
use iono_host::node::HostNode;
use iono_time::Timestamp;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::watch;

/// The smallest difference between two times on the chain.
pub(crate) const SECOND: Duration = Duration::from_secs(1);
/// How long events are kept.
const KEPT_TIME: Duration = Duration::from_hours(1);
/// The fewest blocks that are kept, since a call may wait for almost as many confirmations.
const MIN_KEPT_BLOCKS: u64 = 256;
/// The block time that is assumed while it is unknown. It is that of Base, so that slower chains keep too much.
const ASSUMED_BLOCK_TIME: Duration = Duration::from_millis(200);
/// After how many blocks old events are removed again. This only bounds the memory, so it stands for no time.
const PRUNE_INTERVAL_BLOCKS: u64 = 256;

/// The newest block.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Head {
    /// The block's number, or 0 until the feed has caught up.
    pub(crate) number: u64,
    /// The block's time.
    pub(crate) timestamp: Timestamp,
    /// The number of re-orgs so far. After one, readers begin again.
    pub(crate) rollbacks: u64,
}

impl Head {
    /// The newest block with this many confirmations. A block is its own first confirmation.
    pub(crate) fn confirmed_block(&self, confirmations: u32) -> u64 {
        (self.number + 1).saturating_sub(confirmations.into())
    }
}

/// An event with the number of its block.
#[derive(Clone)]
pub(crate) struct Logged {
    pub(crate) block: u64,
    pub(crate) event: Arc<Event>,
}

#[derive(Default)]
pub(crate) struct Feed {
    head: watch::Sender<Head>,
    /// When the head was read. `None` until the feed has caught up.
    head_read_at: Mutex<Option<Instant>>,
    recent: Mutex<Recent>,
}

#[derive(Default)]
struct Recent {
    /// The events of each function, by block.
    events: HashMap<B256, BTreeMap<u64, Vec<Logged>>>,
    /// The block in which each call has ended.
    ended_in: HashMap<B256, u64>,
    block_hashes: BTreeMap<u64, B256>,
}

impl Feed {
    pub(crate) fn head(&self) -> Head {
        *self.head.borrow()
    }

    /// How long ago the head was read.
    pub(crate) fn head_age(&self) -> Duration {
        self.head_read_at.lock().map_or(Duration::ZERO, |read_at| read_at.elapsed())
    }

    pub(crate) fn has_caught_up(&self) -> bool {
        self.head().number != 0
    }

    pub(crate) fn subscribe(&self) -> watch::Receiver<Head> {
        self.head.subscribe()
    }

    /// Waits until the condition holds for the newest block. This does not end a rest.
    pub(crate) async fn wait_until(&self, condition: impl FnMut(&Head) -> bool) {
        drop(self.subscribe().wait_for(condition).await.expect("the feed has the sender"));
    }

    /// A function's events in these blocks, oldest first.
    pub(crate) fn events(&self, function: B256, blocks: RangeInclusive<u64>) -> Vec<Logged> {
        // `BTreeMap::range` panics if a range ends before it starts.
        if blocks.is_empty() {
            return Vec::new();
        }
        let recent = self.recent.lock();
        let Some(by_block) = recent.events.get(&function) else { return Vec::new() };
        by_block.range(blocks).flat_map(|(_, events)| events).cloned().collect()
    }

    /// Whether a transaction has ended this call.
    pub(crate) fn has_ended(&self, call: B256) -> bool {
        self.recent.lock().ended_in.contains_key(&call)
    }

    /// The hash of a block; `None` if the block was read as part of a range, as most blocks of a fast chain are.
    pub(crate) fn block_hash(&self, block: u64) -> Option<B256> {
        self.recent.lock().block_hashes.get(&block).copied()
    }

    /// Forgets everything. The feed must have stopped, and have no readers.
    pub(crate) fn clear(&self) {
        *self.recent.lock() = Recent::default();
        *self.head_read_at.lock() = None;
        self.head.send_replace(Head::default());
    }

    /// Follows the chain. Fails only if its store in memory does.
    pub(crate) async fn run(&self, host: &HostNode, rpc: &Rpc, book: Address) -> Result<()> {
        let oldest_kept = host.view().head.number.saturating_sub(kept_blocks(rpc));
        let start = oldest_kept.max(host.reader.address_book().start_block);
        // The future that opens a store is not `Send`.
        let open = || Handle::current().block_on(iono_database::connect("sqlite::memory:", "functions"));
        let store = tokio::task::spawn_blocking(open).await??;
        // The feed shares its requests for logs with the host's follower. Naming the events keeps those requests
        // filtered by event.
        let events = Event::SELECTORS.iter().map(B256::from).collect();
        let selection = LogSelection::all_of(vec![book]).only(events);
        let follower = Follower::new(rpc, store.clone(), &host.config().chain, start, selection).await?;
        let mut follower = follower.secondary();
        let mut rollbacks = 0;
        let mut pruned_at = start;
        loop {
            follower.allow_rest(MAX_REST);
            let update = follower.next().await?;
            follower.commit(&update, &[]).await?;
            match &update {
                Update::Rollback { to } => {
                    self.recent.lock().retain(0..=*to);
                    rollbacks += 1;
                }
                Update::Blocks { to, timestamp, logs, blocks, .. } => {
                    self.recent.lock().add(logs, blocks);
                    if to.number >= pruned_at + PRUNE_INTERVAL_BLOCKS {
                        pruned_at = to.number;
                        let oldest_kept = to.number.saturating_sub(kept_blocks(rpc));
                        self.recent.lock().retain(oldest_kept..=u64::MAX);
                        // The follower needs the logs of all blocks that a re-org can still replace.
                        let safely_final = to.number.saturating_sub(2 * follower.finality_depth());
                        store.prune_logs(oldest_kept.min(safely_final), None).await?;
                    }
                    if update.is_caught_up() || self.has_caught_up() {
                        *self.head_read_at.lock() = Some(Instant::now());
                        let timestamp = Timestamp::from_secs(*timestamp);
                        self.head.send_replace(Head { number: to.number, timestamp, rollbacks });
                    }
                }
            }
        }
    }
}

fn kept_blocks(rpc: &Rpc) -> u64 {
    blocks_in(rpc, KEPT_TIME).max(MIN_KEPT_BLOCKS)
}

/// About how many blocks the chain has in this time.
pub(crate) fn blocks_in(rpc: &Rpc, time: Duration) -> u64 {
    let block_time = rpc.block_time().unwrap_or(ASSUMED_BLOCK_TIME);
    (time.as_millis() / block_time.as_millis()) as u64
}

impl Recent {
    fn add(&mut self, logs: &[StoredLog], blocks: &[BlockRef]) {
        self.block_hashes.extend(blocks.iter().map(|block| (block.number, block.hash)));
        for stored in logs {
            // The first indexed field of an event is its function.
            let Some(function) = stored.log.topics().get(1) else { continue };
            let Ok(decoded) = Event::decode_log(&stored.log) else { continue };
            if let Event::CallEnded(ended) = &decoded.data {
                self.ended_in.insert(ended.call, stored.block);
            }
            let logged = Logged { block: stored.block, event: Arc::new(decoded.data) };
            let by_block = self.events.entry(*function).or_default();
            by_block.entry(stored.block).or_default().push(logged);
        }
    }

    fn retain(&mut self, blocks: RangeInclusive<u64>) {
        for by_block in self.events.values_mut() {
            by_block.retain(|block, _| blocks.contains(block));
        }
        self.events.retain(|_, by_block| !by_block.is_empty());
        self.ended_in.retain(|_, block| blocks.contains(block));
        self.block_hashes.retain(|block, _| blocks.contains(block));
    }
}

/// Where a reader of the feed is.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Cursor {
    next_block: u64,
    rollbacks: u64,
}

impl Cursor {
    /// The blocks that have got their confirmations since the last call. At first, and after a re-org, they begin
    /// at zero.
    pub(crate) fn advance(&mut self, head: Head, confirmations: u32) -> RangeInclusive<u64> {
        let first = if self.rollbacks == head.rollbacks { self.next_block } else { 0 };
        let last = head.confirmed_block(confirmations);
        self.next_block = first.max(last + 1);
        self.rollbacks = head.rollbacks;
        first..=last
    }
}
