//! What all members of one provider share. A *member* is this provider as a node of one version of a function.
//!
//! The *feed* has the recent events of `FunctionBook`. On a fast chain it *rests* while the contract has no new log,
//! and reads no blocks. So a task that needs a new block has to end the rest.

use std::net::IpAddr;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use alloy::eips::BlockId;
use alloy::primitives::Address;
use alloy::providers::DynProvider;
use alloy::signers::local::PrivateKeySigner;
use alloy::sol_types::SolCall;
use governor::{DefaultKeyedRateLimiter, Quota, RateLimiter};
use iono_bindings::IFunctionBook;
use iono_chain::{Rpc, SendError, Sender};
use iono_host::node::HostNode;
use iono_rounds::Domain;
use iono_telemetry::Shutdown;
use iono_time::Timestamp;
use tokio::sync::Semaphore;

use crate::feed::{Feed, Head, SECOND};
use crate::prices::Prices;
use crate::workload::Workloads;

/// The most reveals, of up to 1 MiB each, that the open rounds of all signed calls may hold in memory.
pub(crate) const MAX_REVEALS: usize = 1_024;
/// How many unknown budgets one IP address may make the provider read from the chain in a second.
const BUDGET_READS_PER_SECOND: NonZeroU32 = NonZeroU32::new(5).expect("it is not zero");
/// The greatest age of a head at which state is still read. An RPC that is no archive keeps the state of 128 blocks,
/// which are 25 seconds on the fastest chains.
const MAX_STATE_AGE: Duration = Duration::from_secs(15);
/// How long a read of state waits for a newer head. During an outage it then fails as any other request does.
const NEW_HEAD_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause before a block is asked for again. A follower that is between two rests does not hear the request.
const WAKE_INTERVAL: Duration = Duration::from_secs(1);

/// What the nodes of functions need from the provider's daemon.
pub struct Parts {
    /// The machine, with its leases and its database.
    pub host: Arc<HostNode>,
    /// Reads the chain.
    pub rpc: Rpc,
    /// Sends transactions with the hot key.
    pub sender: Sender,
    /// The provider's hot key.
    pub key: PrivateKeySigner,
    /// The hot keys that it has replaced.
    pub former_keys: Vec<PrivateKeySigner>,
    /// Ends all tasks when the daemon stops.
    pub shutdown: Shutdown,
}

pub(crate) struct Context {
    pub(crate) host: Arc<HostNode>,
    pub(crate) rpc: Rpc,
    /// The provider's hot key.
    pub(crate) key: PrivateKeySigner,
    former_keys: Vec<PrivateKeySigner>,
    pub(crate) book: IFunctionBook::IFunctionBookInstance<DynProvider>,
    /// The chain and the contract that every signature names.
    pub(crate) domain: Domain,
    pub(crate) feed: Feed,
    pub(crate) prices: Prices,
    pub(crate) workloads: Workloads,
    /// Has a permit for each of [`MAX_REVEALS`].
    pub(crate) reveal_slots: Arc<Semaphore>,
    pub(crate) budget_reads: DefaultKeyedRateLimiter<IpAddr>,
    sender: Sender,
    shutdown: Shutdown,
}

impl Context {
    pub(crate) fn new(parts: Parts, book: Address) -> Self {
        let Parts { host, rpc, sender, key, former_keys, shutdown } = parts;
        Self {
            book: IFunctionBook::new(book, rpc.provider().clone()),
            domain: Domain::new(rpc.chain_id(), book),
            feed: Feed::default(),
            prices: Prices::new(Arc::clone(&host), rpc.clone()),
            workloads: Workloads::default(),
            reveal_slots: Arc::new(Semaphore::new(MAX_REVEALS)),
            budget_reads: RateLimiter::keyed(Quota::per_second(BUDGET_READS_PER_SECOND)),
            host,
            rpc,
            key,
            former_keys,
            sender,
            shutdown,
        }
    }

    /// The key that signs for a node. The contract takes only the one with which the node has joined its version, also
    /// after the provider has replaced that. If that key is lost, this is the present one.
    pub(crate) fn key_of_node(&self, joined_with: Address) -> &PrivateKeySigner {
        self.former_keys.iter().find(|key| key.address() == joined_with).unwrap_or(&self.key)
    }

    /// The present by this machine's clock, or by the chain if that is ahead.
    pub(crate) fn now(&self) -> Timestamp {
        Timestamp::now().max(self.feed.head().timestamp)
    }

    /// The feed's head, after a wait for a newer one if the RPC may no longer have its state.
    pub(crate) async fn recent_head(&self) -> Head {
        let is_fast_chain = self.rpc.block_scale().is_above_one();
        if is_fast_chain && self.feed.head_age() > MAX_STATE_AGE {
            let newer_head = self.wait_for_block_after(self.feed.head().timestamp);
            let _ = tokio::time::timeout(NEW_HEAD_TIMEOUT, newer_head).await;
        }
        self.feed.head()
    }

    /// A recent block whose events the feed has. State that is read at this block fits those events.
    pub(crate) async fn head_block(&self) -> BlockId {
        self.recent_head().await.number.into()
    }

    /// Waits until the feed has a block with this time or a later one. It ends a rest when that block is due.
    pub(crate) async fn wait_for_block_at(&self, time: Timestamp) {
        let after_head = time.saturating_duration_since(self.feed.head().timestamp);
        let until_due = after_head.saturating_sub(self.feed.head_age());
        let wake_when_due = async {
            tokio::time::sleep(until_due).await;
            loop {
                self.end_rest();
                tokio::time::sleep(WAKE_INTERVAL).await;
            }
        };
        tokio::select! {
            biased;
            () = self.feed.wait_until(|head| head.timestamp >= time) => {}
            () = wake_when_due => {}
        }
    }

    /// Waits until the feed has a block with a later time than this one.
    pub(crate) async fn wait_for_block_after(&self, time: Timestamp) {
        self.wait_for_block_at(time + SECOND).await;
    }

    /// Waits until the feed has another head than `seen`. If a block is `needed_at` some time, a rest ends then.
    pub(crate) async fn wait_for_next_head(&self, seen: Head, needed_at: Option<Timestamp>) {
        let next_head = self.feed.wait_until(|head| *head != seen);
        let Some(needed_at) = needed_at else { return next_head.await };
        tokio::select! {
            () = next_head => {}
            () = self.wait_for_block_at(needed_at.max(seen.timestamp + SECOND)) => {}
        }
    }

    /// Makes a resting provider read the newest block. Its followers share their heads, so the feed gets it too.
    pub(crate) fn end_rest(&self) {
        self.host.head_needed.notify_waiters();
    }

    /// Runs a task until it ends or the daemon does.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.shutdown.spawn_cancellable("functions", task);
    }

    /// Simulates a transaction and sends it. It is sent once for each `key`, and again only after a failure.
    pub(crate) async fn send(&self, key: &str, to: Address, call: impl SolCall) -> Result<(), SendError> {
        let key = format!("function:{key}");
        let sent = self.sender.submit_again(&key, to, call.abi_encode().into()).await;
        if sent.is_err() {
            self.sender.forget(&key).await?;
        }
        sent.map(drop)
    }

    /// [Sends](Self::send) a transaction to `FunctionBook`.
    pub(crate) async fn send_to_book(&self, key: &str, call: impl SolCall) -> Result<(), SendError> {
        self.send(key, *self.book.address(), call).await
    }
}
