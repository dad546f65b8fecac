//! Renews the leases that a spending key has marked, on this provider's machines and on its light nodes. Anybody may
//! send a renewal, and the provider does, since it earns by it.
//!
//! A spending key is a contract that owns a tenant's escrow account, or wallet. Its mark on a lease allows extensions
//! by one period at a time, each of which is due when half a period is left. The provider pays the gas, so it renews
//! only where the rent is worth that. It also renews only a lease that it serves at present, so that the tenant gets
//! what it pays for.
//!
//! The chain is asked once whether a lease belongs to a key, and after that only about the leases that do.

mod rules;
mod watch;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::Address;
use iono_bindings::enums::renewal_state;
use iono_bindings::{ISpendingKeys, LeaseWords, RenewalInfo, profile_flags};
use iono_chain::{SendError, Sender};
use iono_host::market::lease::Lease;
use iono_host::market::lease_times::LeaseTimes as _;
use iono_host::market::reader::{ChainReader, ReadError};
use iono_host::node::HostNode;
use iono_host::pricing::renewal::Unprofitable;
use iono_host::spans;
use iono_primitives::{LeaseId, LeaseState, WalletId};
use iono_runtime::EventKind;
use iono_tasks::Periodic;
use iono_time::Timestamp;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tracing::Instrument as _;

use self::watch::Watch;
use crate::gateway::Gateway;
use crate::transactor::send;

/// The pause between two rounds. Most rounds make no request.
const ROUND_INTERVAL: Duration = Duration::from_secs(1);
const PAUSE_AFTER_ERROR: Duration = Duration::from_secs(5);
/// Minimum time and number of blocks between two searches for the contract, on a market that has not added it.
const CONTRACT_INTERVAL: (Duration, u32) = (Duration::from_secs(30), 30);

/// Why a renewal that was due has not extended its lease.
#[derive(Debug, thiserror::Error)]
enum RenewError {
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Send(#[from] SendError),
    #[error("the tenant has shortened the renewal while it was sent")]
    Shortened,
}

impl RenewError {
    fn may_have_cost_gas(&self) -> bool {
        matches!(self, Self::Send(SendError::Reverted(_)) | Self::Shortened)
    }
}

/// A renewal that is due.
struct Due {
    lease: LeaseId,
    /// The lease's end before the renewal.
    end: Timestamp,
    next: RenewalInfo,
}

struct Renewer {
    node: Arc<HostNode>,
    sender: Sender,
    gateway: Option<Arc<Gateway>>,
    /// The address of `SpendingKeys`.
    contract: Address,
    /// The open leases that were asked about. One whose wallet has no key has no watch.
    known: BTreeMap<LeaseId, Option<Watch>>,
    sending: JoinSet<(Due, Result<u64, RenewError>)>,
}

/// Renews the marked leases when they are due, until the token is cancelled.
pub(crate) async fn run(
    node: Arc<HostNode>,
    sender: Sender,
    gateway: Option<Arc<Gateway>>,
    token: CancellationToken,
) {
    let Some(contract) = wait_for_contract(&node.reader, &token).await else { return };
    node.change_view(|view| view.spending_keys = Some(contract));
    let mut renewer =
        Renewer { node, sender, gateway, contract, known: BTreeMap::new(), sending: JoinSet::new() };
    let mut rounds = Periodic::starting_now(ROUND_INTERVAL).until(&token);
    while rounds.next().await {
        match renewer.round().await {
            Ok(()) => rounds.set_pause(ROUND_INTERVAL),
            Err(error) => {
                tracing::warn!(%error, "the renewals of leases cannot be read; trying again");
                rounds.set_pause(PAUSE_AFTER_ERROR);
            }
        }
    }
}

/// Waits until the market has `SpendingKeys`, and returns its address; `None` if the daemon ends first.
async fn wait_for_contract(reader: &ChainReader, token: &CancellationToken) -> Option<Address> {
    let mut rounds = Periodic::starting_now(ROUND_INTERVAL).until(token);
    while rounds.next().await {
        match reader.spending_keys().await {
            Ok(Some(contract)) => return Some(contract),
            Ok(None) => rounds.set_pause(reader.interval(CONTRACT_INTERVAL)),
            Err(error) => tracing::debug!(%error, "it is not known yet whether the market has spending keys"),
        }
    }
    None
}

impl Renewer {
    async fn round(&mut self) -> Result<(), ReadError> {
        self.note_outcomes();
        self.forget_closed_leases();
        let view = self.node.view();
        // The leases of a provider that drains cannot be extended.
        if !view.caught_up || view.profile.flags & profile_flags::DRAINING != 0 {
            return Ok(());
        }
        let served = self.served_leases();
        self.find_keys(&served).await?;

        let now = view.head.time();
        let is_look_due = |lease: &&LeaseId| {
            self.known.get(*lease).and_then(Option::as_ref).is_some_and(|watch| watch.is_look_due(now))
        };
        let leases: Vec<LeaseId> = served.keys().filter(is_look_due).copied().collect();
        let renewals = self.node.reader.renewals(self.contract, &leases).await?;
        for (lease, next) in leases.into_iter().zip(renewals) {
            spans::lease(lease).in_scope(|| self.handle(lease, &served[&lease], next, now));
        }
        Ok(())
    }

    fn served_leases(&self) -> BTreeMap<LeaseId, LeaseWords> {
        let now = Timestamp::now();
        let market = self.node.market();
        let is_served = |lease: &&Lease| {
            lease.has_recent_facts()
                && !lease.abuse.is_restricted()
                && rules::is_served(lease, !self.node.serves(lease), now)
        };
        let served = market.leases().values().filter(is_served);
        served.filter_map(|lease| Some((lease.id, lease.facts.as_ref()?.words))).collect()
    }

    fn forget_closed_leases(&mut self) {
        let market = self.node.market();
        let is_open = |lease: &Lease| matches!(lease.state(), LeaseState::Active | LeaseState::Paused);
        self.known.retain(|lease, _| market.leases().get(lease).is_some_and(is_open));
        metrics::gauge!("iono_provider_leases_of_keys").set(self.known.values().flatten().count() as f64);
    }

    /// Starts to watch the new leases whose wallets have a key.
    async fn find_keys(&mut self, served: &BTreeMap<LeaseId, LeaseWords>) -> Result<(), ReadError> {
        let new: Vec<LeaseId> =
            served.keys().filter(|lease| !self.known.contains_key(lease)).copied().collect();
        let wallets: Vec<WalletId> = new.iter().map(|lease| WalletId(served[lease].wallet)).collect();
        let have_keys = self.node.reader.have_keys(self.contract, &wallets).await?;
        for (lease, has_key) in new.into_iter().zip(have_keys) {
            self.known.insert(lease, has_key.then(Watch::new));
        }
        Ok(())
    }

    /// Starts the lease's renewal if it is due and worth its gas.
    fn handle(&mut self, lease: LeaseId, words: &LeaseWords, next: RenewalInfo, now: Timestamp) {
        let Some(Some(watch)) = self.known.get_mut(&lease) else { return };
        watch.next_look = rules::next_look(now, words.end());
        if next.state != renewal_state::DUE {
            return;
        }
        if let Err(why) = self.node.check_renewal(lease, words, watch.judged_period(&next)) {
            if !watch.is_refusal_reported {
                watch.is_refusal_reported = true;
                self.report_refusal(lease, why);
            }
            return;
        }
        watch.note_sending();
        let due = Due { lease, end: words.end(), next };
        let sender = self.sender.clone();
        let reader = self.node.reader.clone();
        let contract = self.contract;
        let renewal = async move {
            let outcome = renew(&sender, &reader, contract, &due).await;
            (due, outcome)
        };
        self.sending.spawn(renewal.in_current_span());
    }

    fn report_refusal(&self, lease: LeaseId, why: Unprofitable) {
        count("unprofitable");
        tracing::info!(%lease, %why, "a lease is not renewed");
        let text = format!("the lease is not renewed: {why}");
        if let Some(gateway) = &self.gateway {
            gateway.report(lease, EventKind::Failed, &text);
        }
        self.node.report(lease, EventKind::Failed, text);
    }

    fn note_outcomes(&mut self) {
        while let Some(joined) = self.sending.try_join_next() {
            let (due, outcome) = joined.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()));
            let _span = spans::lease(due.lease).entered();
            let Some(Some(watch)) = self.known.get_mut(&due.lease) else { continue };
            match outcome {
                Ok(block) => {
                    count("renewed");
                    // Until this daemon has followed that block, the renewal would still look due.
                    self.node.market().change_lease(due.lease, |lease| lease.note_sent(block));
                    self.node.leases_changed.notify_one();
                    watch.note_renewed(&due.next);
                }
                Err(error) => {
                    count("failed");
                    tracing::warn!(lease = %due.lease, %error, "a renewal has failed");
                    watch.note_failed(error.may_have_cost_gas());
                }
            }
        }
    }
}

fn count(result: &'static str) {
    metrics::counter!("iono_provider_renewals_total", "result" => result).increment(1);
}

/// Sends the renewal once for this end of the lease, also across a restart. Returns its block.
async fn renew(
    sender: &Sender,
    reader: &ChainReader,
    contract: Address,
    due: &Due,
) -> Result<u64, RenewError> {
    let Due { lease, end, next } = due;
    let key = format!("renew:{lease}:{end}");
    let sent = send(sender, &key, contract, ISpendingKeys::renewCall { lease: (*lease).into() }).await;
    // The sender answers a known key with its stored outcome. The next attempt has the same key, since the lease's end
    // is unchanged, so the failure has to be forgotten.
    if let Err(SendError::Reverted(_)) = &sent {
        sender.forget(&key).await?;
    }
    let mined = sent?;
    let words = reader.at_or_after(mined.block).lease_words(*lease).await?;
    // The renewal was judged worth its gas for a certain time, but the tenant can change its mark before the
    // transaction is mined. That counts as a failure, so that the next attempt waits.
    if words.end() < *end + Duration::from_secs(next.secs.saturating_to()) {
        return Err(RenewError::Shortened);
    }
    tracing::info!(%lease, new_end = words.end, gas = mined.gas_used, "lease renewed");
    Ok(mined.block)
}
