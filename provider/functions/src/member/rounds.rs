//! The open rounds of a member, and what reaches them.

use std::collections::{HashMap, VecDeque};
use std::net::IpAddr;
use std::sync::Arc;

use alloy::primitives::{B256, Bytes, keccak256};
use anyhow::Result;
use iono_database::{Change, SharedStore};
use iono_functions::contract::is_current;
use iono_functions::wire::{self, Item, SignedCall};
use iono_lease_api::ApiError;
use iono_rounds::{Call, Kind, MAX_NODES, Outcome, Packet, Signed, recover};
use iono_runner_api::MAX_BYTES;
use serde::{Deserialize, Serialize};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};

use super::Member;
use super::accounts::Admission;
use super::inbox::Inbox;
use crate::peers::size_of_item;

pub(super) const REVEALS: &str = "function_reveal";
/// Seconds by which a signed call's time may be behind this node's clock, and ahead of it.
const CLOCK_ROOM: (u64, u64) = (60, 30);
/// Seconds by which a caller's clock may be behind at this node's start.
const START_ROOM: u64 = 2;
/// Bytes that are kept of each peer's packets for calls that are not known yet.
const EARLY_BYTES: usize = 4 << 20;

/// A call to run.
pub(super) struct Job {
    pub(super) call: Call,
    pub(super) input: Bytes,
    /// Of a request.
    pub(super) block: u64,
    pub(super) signed: Option<(SignedCall, [OwnedSemaphorePermit; 2])>,
    /// Whether the caller has sent it to this node.
    pub(super) is_first: bool,
    pub(super) admission: Option<Admission>,
}

/// A reveal of this node for a call on the chain.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct SavedReveal {
    /// Unix seconds.
    pub(super) until: u64,
    pub(super) message: Signed,
}

type OutcomeWatch = watch::Receiver<Option<Outcome>>;

#[derive(Default)]
pub(super) struct Rounds {
    open: HashMap<B256, (Inbox, OutcomeWatch)>,
    /// Signed calls and triggers that have run, and until when they could come again.
    seen: HashMap<B256, u64>,
    /// By sender, with their bytes.
    early: [(usize, VecDeque<Item>); MAX_NODES],
    pub(super) saved: HashMap<B256, SavedReveal>,
    /// When this node has posted, in unix seconds.
    pub(super) posts: VecDeque<u64>,
}

impl Rounds {
    pub(super) async fn load(store: &SharedStore, version: B256) -> Result<Self> {
        let (mut rounds, prefix) = (Self::default(), format!("{version}/"));
        for document in store.documents(REVEALS).await? {
            if let Some(call) = document.key.strip_prefix(&prefix) {
                rounds.saved.insert(call.parse()?, serde_json::from_value(document.body)?);
            }
        }
        Ok(rounds)
    }

    /// Forgets what is overdue at this time, and returns the changes that delete it.
    pub(super) fn removals(&mut self, version: B256, now: u64) -> Vec<Change> {
        self.seen.retain(|_, until| *until >= now);
        let overdue = self.saved.extract_if(|_, saved| saved.until < now);
        overdue.map(|(call, _)| Change::delete(REVEALS, format!("{version}/{call}"))).collect()
    }

    pub(super) fn end(&mut self, call: B256) {
        self.open.remove(&call);
    }
}

impl Member {
    /// Starts a round unless it runs or has run. `None` for one that has ended, and before all nodes have joined.
    pub(super) fn start(self: &Arc<Self>, job: Job) -> Option<OutcomeWatch> {
        let (id, setup, mut rounds) = (job.call.id(), self.setup(job.call.account.kind)?, self.rounds.lock());
        if let Some((_, outcome)) = rounds.open.get(&id) {
            return Some(outcome.clone());
        }
        let until = match job.call.account.kind {
            Kind::Request => 0,
            Kind::Trigger => job.call.time + u64::from(self.state().record.terms.timeout),
            Kind::Signed => job.call.time + CLOCK_ROOM.0,
        };
        if until != 0 && rounds.seen.insert(id, until).is_some() {
            return None;
        }
        let ((inbox, packets), (outcome, watched)) = (Inbox::new(), watch::channel(None));
        let saved = rounds.saved.get(&id).map(|saved| Packet::Message(saved.message.clone()));
        saved.into_iter().for_each(|packet| inbox.offer(self.me, packet));
        for (sender, (bytes, items)) in rounds.early.iter_mut().enumerate() {
            items.retain(|item| match item {
                Item::Packet(call, packet) if *call == id => {
                    *bytes -= size_of_item(item);
                    inbox.offer(sender, packet.clone());
                    false
                }
                _ => true,
            });
        }
        rounds.open.insert(id, (inbox, watched.clone()));
        self.context.spawn(Arc::clone(self).drive(job, setup, packets, outcome));
        Some(watched)
    }

    /// Passes a packet to its round, or keeps it until that starts.
    pub(crate) fn deliver(&self, sender: usize, call: B256, packet: Packet) {
        let mut rounds = self.rounds.lock();
        if let Some((inbox, _)) = rounds.open.get(&call) {
            inbox.offer(sender, packet);
        } else if !rounds.seen.contains_key(&call) {
            let ((bytes, items), item) = (&mut rounds.early[sender], Item::Packet(call, packet));
            *bytes += size_of_item(&item);
            items.push_back(item);
            while *bytes > EARLY_BYTES
                && let Some(oldest) = items.pop_front()
            {
                *bytes -= size_of_item(&oldest);
            }
        }
    }

    /// Whether it can compute; peers do not wait for a node that cannot.
    pub(crate) fn require_ready(&self) -> Result<(), ApiError> {
        if self.status.lock().is_ready && self.has_lease(None) {
            return Ok(());
        }
        Err(ApiError::unavailable("not_ready", "this node cannot run the function now", 1))
    }

    /// Checks a signed call and starts its round, or finds that. `is_first` is false if a peer passes it on.
    pub(crate) async fn accept(
        self: &Arc<Self>,
        signed: SignedCall,
        from: IpAddr,
        is_first: bool,
    ) -> Result<OutcomeWatch, ApiError> {
        let (call, state, now) = (signed.call, self.state(), self.context.now());
        let running = || self.rounds.lock().open.get(&call.id()).map(|(_, outcome)| outcome.clone());
        // The status lists calls, so only the signature earns the output. A peer is sent none from here.
        if !is_first && let Some(outcome) = running() {
            return Ok(outcome);
        }
        let digest = call.spend_digest(&self.context.domain, signed.cap);
        if (call.version, call.account.kind) != (self.version, Kind::Signed)
            || signed.input.len() > MAX_BYTES
            || keccak256(&signed.input) != call.input
            || recover(digest, &signed.signature) != Some(call.account.caller)
        {
            return Err(ApiError::bad_request("version, kind, input or signature do not fit the call"));
        }
        if let Some(outcome) = running() {
            return Ok(outcome);
        }
        self.require_ready()?;
        let ended = || ApiError::conflict("ended", "this call has ended, or is too old", "make another one");
        if self.rounds.lock().seen.contains_key(&call.id()) {
            return running().ok_or_else(ended);
        }
        let earliest = now.saturating_sub(CLOCK_ROOM.0).max(self.started_at.saturating_sub(START_ROOM));
        if !(earliest..=now + CLOCK_ROOM.1).contains(&call.time)
            || self.accounts.may_have_counted(&call)
            || !is_current(&state.record, now)
        {
            return Err(ApiError::conflict(
                wire::OUTDATED,
                format!("the version or the time is not that of {now}"),
                "",
            ));
        }
        let busy = || ApiError::unavailable("busy", "this provider takes no more calls now", 1);
        if !self.knows(&call.account) && self.context.budget_reads.check_key(&from).is_err() {
            return Err(busy());
        }
        let nodes = state.record.nodes.len() as u32;
        let take = |room: &Arc<Semaphore>| Arc::clone(room).try_acquire_many_owned(nodes).map_err(|_| busy());
        let room = [take(&self.reveals)?, take(&self.context.reveals)?];
        let admission = self.admit(&call, Some(&signed)).await?;
        let job = Job {
            call,
            input: signed.input.clone(),
            block: 0,
            signed: Some((signed, room)),
            is_first,
            admission: Some(admission),
        };
        self.start(job).ok_or_else(ended)
    }
}
