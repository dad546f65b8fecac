//! This provider as a node of one version, from its publication until nothing is owed.

mod accounts;
mod database;
mod delivery;
mod driver;
mod files;
mod inbox;
mod joining;
mod rounds;
mod settlement;
mod triggers;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy::primitives::{Address, B256, U256};
use anyhow::Result;
use iono_bindings::IFunctionBook::IFunctionBookEvents as Event;
use iono_bindings::{FunctionInfo, FunctionVersion};
use iono_database::Change;
use iono_functions::contract;
use iono_functions::definition::Definition;
use iono_functions::split::Split;
use iono_functions::standing::Standing;
use iono_functions::wire::{EndedCall, NodeStatus};
use iono_primitives::{LeaseId, LeaseState};
use iono_rounds::{Ecdsa, Kind, Packet, Setup, Signed};
use parking_lot::{Mutex, RwLock};
use tokio::sync::Semaphore;

use self::accounts::Accounts;
use self::rounds::{Job, Rounds};
use crate::context::{Context, MAX_REVEALS};
use crate::feed::{Cursor, Head};
use crate::peers::Peers;
use crate::workload::Workload;

/// The version and the peers' addresses are read again after this time, and sooner while a peer is unreachable.
const REFRESH: (Duration, Duration) = (Duration::from_secs(3_600), Duration::from_secs(120));

/// The version as the chain has it.
pub(crate) struct State {
    pub(crate) info: FunctionInfo,
    pub(crate) record: FunctionVersion,
    pub(crate) peers: Peers,
    /// Of rounds on the chain and over HTTP, when all nodes have joined.
    setups: Option<[Arc<Setup>; 2]>,
}

pub(crate) struct Member {
    pub(crate) context: Arc<Context>,
    pub(crate) version: B256,
    function: B256,
    lease: LeaseId,
    /// Its place among the nodes.
    me: usize,
    /// The error says why it cannot be read.
    definition: Result<Definition, String>,
    /// Unix seconds. Earlier signed calls may have run before a restart.
    started_at: u64,
    state: RwLock<Arc<State>>,
    split: Split,
    /// With the unix seconds at which it was read.
    standing: Mutex<Option<(u64, Standing)>>,
    /// Set while the lease has this version's manifest.
    workload: RwLock<Option<Arc<Workload>>>,
    status: Mutex<NodeStatus>,
    recent: Mutex<VecDeque<EndedCall>>,
    accounts: Accounts,
    rounds: Mutex<Rounds>,
    /// Its part of the provider's room for reveals.
    reveals: Arc<Semaphore>,
    /// Tokens of the owner and of peers that were checked.
    pub(crate) senders: Mutex<Vec<(iono_rounds::Signature, Address)>>,
}

impl Member {
    /// `None` unless the version has this lease.
    pub(crate) async fn load(
        context: Arc<Context>,
        version: B256,
        lease: LeaseId,
    ) -> Result<Option<Arc<Self>>> {
        let block = context.feed.head().number.into();
        let record = context.book.versionOf(version).block(block).call().await?;
        let Some(me) = record.nodes.iter().position(|node| node.lease == lease.0) else { return Ok(None) };
        let bytes =
            contract::published(context.rpc.logs(), *context.book.address(), version, &record).await?;
        let info = context.book.functionOf(record.id).block(block).call().await?;
        let split = Split::read(
            context.rpc.provider(),
            context.host.reader.address_book(),
            record.publishedIn,
            info.token,
        )
        .await?;
        let member = Self {
            split,
            standing: Mutex::default(),
            version,
            function: record.id,
            lease,
            me,
            definition: Definition::decode(&bytes),
            started_at: context.now(),
            accounts: Accounts::load(&context.host.store, version).await?,
            rounds: Mutex::new(Rounds::load(&context.host.store, version).await?),
            state: RwLock::new(Arc::new(State { info, record, peers: Peers::default(), setups: None })),
            workload: RwLock::default(),
            status: Mutex::new(NodeStatus { waiting: Some("starts".to_owned()), ..NodeStatus::default() }),
            recent: Mutex::default(),
            senders: Mutex::default(),
            reveals: Arc::new(Semaphore::new(MAX_REVEALS / 4)),
            context,
        };
        member.refresh(true).await?;
        Ok(Some(Arc::new(member)))
    }

    /// Returns when nothing can be earned or settled any more, with the changes that remove its documents.
    pub(crate) async fn run(self: Arc<Self>) -> Vec<Change> {
        tokio::select! {
            () = self.follow() => {}
            () = self.prepare() => {}
            () = self.watch_triggers() => {}
            () = self.apply_writes() => {}
            () = self.save_often() => {}
            () = self.settle_until_done() => {}
        }
        [self.accounts.removals(self.version), self.rounds.lock().removals(self.version, u64::MAX)].concat()
    }

    pub(crate) fn state(&self) -> Arc<State> {
        Arc::clone(&self.state.read())
    }

    pub(crate) fn workload(&self) -> Option<Arc<Workload>> {
        self.workload.read().clone()
    }

    pub(crate) fn status(&self) -> NodeStatus {
        NodeStatus { recent: self.recent.lock().iter().copied().collect(), ..self.status.lock().clone() }
    }

    /// Whether its definition names this file.
    pub(crate) fn has_file(&self, file: &iono_runner_api::File) -> bool {
        self.definition.as_ref().is_ok_and(|definition| definition.files().contains(file))
    }

    /// What this node has to earn to pay for gas now.
    async fn gas_cost(&self, gas: u64) -> Result<U256> {
        Ok(self.split.gross(self.context.gas_cost(gas, self.state().info.token).await?))
    }

    fn setup(&self, kind: Kind) -> Option<Arc<Setup>> {
        self.state().setups.as_ref().map(|setups| Arc::clone(&setups[usize::from(kind == Kind::Signed)]))
    }

    /// Whether its lease is paid for, with the manifest that it was ordered with.
    fn has_lease(&self, manifest: Option<B256>) -> bool {
        let market = self.context.host.market();
        let lease = market.leases().get(&self.lease).filter(|lease| lease.state() == LeaseState::Active);
        lease
            .and_then(|lease| lease.facts.as_ref())
            .is_some_and(|facts| manifest.is_none_or(|hash| hash == facts.manifest_hash))
    }

    async fn refresh(&self, with_peers: bool) -> Result<()> {
        let (context, old, block) = (&self.context, self.state(), self.context.feed.head().number.into());
        let mut record = context.book.versionOf(self.version).block(block).call().await?;
        let info = context.book.functionOf(self.function).block(block).call().await?;
        if record.id.is_zero() {
            // A re-org has removed it, and may bring it back.
            record = FunctionVersion {
                startsAt: 0,
                endsAt: old.record.endsAt.max(old.info.createdAt),
                ..old.record.clone()
            };
        } else if record.endsAt == 0 && info.current != self.version && info.next != self.version {
            anyhow::bail!("the RPC's answers disagree");
        }
        let leases: Vec<u64> = record.nodes.iter().map(|node| node.lease).collect();
        let peers = if with_peers || old.peers.iter().count() + 1 < leases.len() {
            old.peers.load(context, self.version, &leases, self.me).await?
        } else {
            old.peers.clone()
        };
        let keys: Vec<Address> = record.nodes.iter().map(|node| node.key).collect();
        let is_node = record.startsAt != 0 && keys[self.me] == context.key.address();
        let setups = self.definition.as_ref().ok().filter(|_| is_node).map(|definition| {
            [Kind::Request, Kind::Signed].map(|kind| {
                let (scheme, rules) =
                    (Arc::new(Ecdsa(context.key.clone())), definition.rules(&record.terms, kind));
                Arc::new(Setup { domain: context.domain, keys: keys.clone(), me: self.me, scheme, rules })
            })
        });
        *self.state.write() = Arc::new(State { info, record, peers, setups });
        Ok(())
    }

    /// Acts on the function's events.
    async fn follow(self: &Arc<Self>) {
        let (mut heads, mut read_at) = (self.context.feed.subscribe(), Instant::now());
        let (mut newest, mut confirmed, mut is_stale) = (Cursor::default(), Cursor::default(), false);
        let mut next_starts_at = None;
        loop {
            let head = *heads.borrow_and_update();
            let blocks = newest.advance(head, 1);
            is_stale |= *blocks.start() == 0 || next_starts_at.is_some_and(|time| time <= head.timestamp);
            if *blocks.start() == 0 {
                self.accounts.forget_budgets(|_| true);
            }
            let events = self.context.feed.events(self.function, blocks);
            is_stale |= events.iter().fold(false, |changed, (_, event)| self.note(event) || changed);
            let has_unreachable = self.state().peers.unreachable().count() != 0;
            let is_old = read_at.elapsed() > if has_unreachable { REFRESH.1 } else { REFRESH.0 };
            if is_old {
                // The reserve of an earlier version ends without an event.
                self.accounts.forget_budgets(|_| true);
            }
            if is_stale || is_old {
                match self.refresh(is_old).await.and(self.next_start().await) {
                    Ok(time) => {
                        (is_stale, next_starts_at, read_at) =
                            (false, time, if is_old { Instant::now() } else { read_at })
                    }
                    Err(error) => {
                        tracing::debug!(version = %self.version, %error, "the version cannot be read")
                    }
                }
            }
            if let (Ok(definition), false) = (&self.definition, is_stale) {
                self.start_requests(head, confirmed.advance(head, definition.confirmations));
            }
            events.iter().for_each(|(_, event)| self.deliver_posted(event));
            heads.changed().await.expect("the context has the sender");
        }
    }

    /// When another version replaces the current one, if its nodes have joined.
    async fn next_start(&self) -> Result<Option<u64>> {
        let next = self.state().info.next;
        if next.is_zero() {
            return Ok(None);
        }
        let read = self.context.book.versionOf(next).block(self.context.feed.head().number.into());
        Ok(Some(read.call().await?.startsAt).filter(|time| *time != 0))
    }

    /// Returns whether the version may have changed.
    fn note(&self, event: &Event) -> bool {
        let accounts = &self.accounts;
        match event {
            Event::BudgetChanged(changed) => accounts.forget_budgets(|one| one.caller == changed.caller),
            Event::CallerAllowed(changed) => accounts.forget_budgets(|one| one.caller == changed.caller),
            Event::CallsSettled(settled) => {
                accounts.forget_budgets(|one| one.budget(self.function) == settled.budget)
            }
            Event::CallEnded(_) | Event::Joined(_) => {
                accounts.forget_budgets(|one| one.kind == Kind::Trigger)
            }
            _ => {}
        }
        // Only a re-org changes a version that has started and ended.
        let record = &self.state().record;
        matches!(event, Event::Published(_) | Event::Joined(_) | Event::FunctionClosed(_))
            && (record.endsAt == 0 || record.startsAt == 0)
    }

    fn start_requests(self: &Arc<Self>, head: Head, blocks: std::ops::RangeInclusive<u64>) {
        for (block, event) in self.context.feed.events(self.function, blocks) {
            if let Event::Requested(request) = &*event
                && request.details.version == self.version
                && !self.context.feed.has_ended(request.call)
                && head.timestamp < request.details.time + 2 * u64::from(self.state().record.terms.timeout)
            {
                let (call, input) = (contract::from_request(&request.details), request.input.clone());
                self.start(Job { call, input, block, signed: None, is_first: false, admission: None });
            }
        }
    }

    fn deliver_posted(&self, event: &Event) {
        if let Event::Posted(posted) = event
            && let Ok(messages) = postcard::from_bytes::<Vec<Signed>>(&posted.messages)
        {
            // Anybody can post, so they have the room of no peer.
            for message in messages.into_iter().take(2 * iono_rounds::MAX_NODES) {
                self.deliver(self.me, posted.call, Packet::Message(message));
            }
        }
    }

    async fn save_often(&self) {
        loop {
            tokio::time::sleep(Duration::from_secs(1)).await;
            let ended = self.rounds.lock().removals(self.version, self.context.now());
            if let Err(error) = self.accounts.save(&self.context.host.store, self.version, ended).await {
                tracing::warn!(version = %self.version, %error, "what a function owes cannot be stored");
            }
        }
    }
}
