//! The controller's loop. It owns all state, and starts each slow step as a job whose outcome it takes in later. So no
//! chain, provider or disk can hold up a decision or the gateway.
//!
//! The description is what the owner wants, and a view is one read of the chain. The rules (`iono-service-rules`)
//! decide from both. Only the controller whose claim, a random id, is the latest in the spending key's contract may
//! order. Each replica is one lease.
//!
//! A new version of the workload is on *trial*: it is untried at first, and is proven once a replica has served with it
//! for five minutes. If it fails, or is *late* because no replica serves with it in time, it is rejected, and the
//! service goes back to the last version that has worked.
//!
//! In a service with volumes, the *primary* is the one replica that has the data. Before it is closed, a *handover*
//! takes a snapshot of it and restores that in a new replica. The rules treat replicas as interchangeable, so the
//! controller's `data` removes from their decisions each close that would lose the data.

mod claim;
mod connection;
mod data;
mod data_steps;
mod findings;
mod former_replicas;
mod garbage_collection;
mod jobs;
mod last_lines;
mod link;
mod observation;
mod order;
mod outcome;
mod releases;
mod replica;
mod replica_steps;
mod replicas;
mod report;
mod run;
mod saved;
mod schedule;
mod updates;
mod view;
mod workload_failure;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use iono_client::{Error, Result};
use iono_gateway::{Gateway, Load};
use iono_primitives::LeaseId;
use iono_service_rules::health::Outages;
use iono_service_rules::{self as rules, Decision, LastOrder, Memory, decide};
use tracing::Span;

use self::claim::{Claim, ClaimStatus};
use self::connection::Connection;
use self::data::Data;
use self::former_replicas::{FormerReplicas, former_id};
use self::jobs::Jobs;
use self::order::OrderCost;
use self::outcome::Outcome;
use self::releases::Releases;
use self::replicas::Replicas;
pub use self::run::{RunOptions, run};
use self::saved::Saved;
use self::schedule::Job;
use self::updates::Refusals;
use self::view::View;
use self::workload_failure::WorkloadFailure;
use crate::description::Description;
use crate::folder::Folder;
use crate::signers::SignerSecret;

/// How far the last order has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Ordering {
    /// The state that the next decision of the rules gets as its input.
    Told(LastOrder),
    /// The order is mined and has this id, which its lease will have too. The rules are told that it is under way, until
    /// a view that was read after it shows whether the chain has it.
    Placed(LeaseId),
}

/// The latest failures, which the status names as causes.
#[derive(Debug, Default)]
struct Causes {
    /// Why the chain could not be read.
    chain: Option<String>,
    /// Why the claim could not be sent.
    claim: Option<String>,
    /// Why the cost of an order could not be read.
    quote: Option<String>,
    order: Option<String>,
    /// Why a transaction on a lease has failed, such as an extension or a close.
    change: Option<String>,
    /// Why replicas do not serve.
    workload: WorkloadFailure,
    /// Why a new description was not taken, or not all of it.
    description: Option<String>,
    /// Why a file could not be read or written.
    disk: Option<String>,
}

/// All state of one service's controller. The modules below add its methods.
struct Controller {
    /// The service's files on this machine.
    folder: Folder,
    /// The cache of its client, which notes the signer's transactions.
    cache: PathBuf,
    /// The key that signs for the service's spending key.
    secret: SignerSecret,
    description: Description,
    gateway: Arc<Gateway>,
    /// The slow steps that run beside the loop.
    jobs: Jobs<Job, Outcome>,
    connection: Option<Arc<Connection>>,
    claim: Claim,
    /// The latest read of the chain; `None` before the first one, and after one has failed.
    view: Option<Box<View>>,
    /// Counts own transactions and new descriptions. Nothing is sent until a read has begun after the last of them.
    changes: u64,
    /// The value of `changes` at the beginning of the latest read.
    changes_read: Option<u64>,
    replicas: Replicas,
    /// The replicas in the market that the service has just left, until those in the next one serve.
    former_replicas: FormerReplicas,
    /// The version that should run, and the one to go back to if that fails.
    releases: Releases,
    /// The state of the service's volumes. It stays empty unless the description has snapshots.
    data: Data,
    refusals: Refusals,
    /// What the rules remember from one decision to the next.
    memory: Memory,
    ordering: Ordering,
    /// What the order of one replica takes from the spending key; `None` until it was quoted.
    order_cost: Option<OrderCost>,
    started_at: Instant,
    /// When a provider of the market has last answered.
    market_answered: Option<Instant>,
    /// The requests at the gateway, as of the latest decision.
    load: Load,
    decision: Option<Decision>,
    /// The revision of the description on which a decision with a current view was based.
    revision: Option<String>,
    causes: Causes,
    /// The times in which no replica has served.
    outages: Outages,
}

impl Controller {
    fn new(
        folder: Folder,
        cache: PathBuf,
        secret: SignerSecret,
        description: Description,
        gateway: Arc<Gateway>,
        claim: Claim,
    ) -> Self {
        let Saved { memory, mut releases, orders_read, replicas, outages, mut workload_failure, .. } =
            Saved::load(&folder, &description, secret.address());
        releases.follow(&description);
        workload_failure.follow(description.workload.version, description.attempt);
        Self {
            replicas: Replicas::new(replicas, orders_read),
            former_replicas: FormerReplicas::default(),
            load: gateway.take_load(),
            folder,
            cache,
            secret,
            description,
            gateway,
            jobs: Jobs::default(),
            connection: None,
            claim,
            view: None,
            changes: 0,
            changes_read: None,
            data: Data::default(),
            refusals: Refusals::default(),
            releases,
            memory,
            ordering: Ordering::Told(LastOrder::Settled),
            order_cost: None,
            started_at: Instant::now(),
            market_answered: None,
            decision: None,
            revision: None,
            causes: Causes { workload: workload_failure, ..Causes::default() },
            outages,
        }
    }

    /// Takes another description of the same service.
    fn follow(&mut self, description: Description) {
        tracing::info!(revision = description.revision(), "the description has changed");
        if description.network != self.description.network {
            self.connection = None;
        }
        self.gateway.set_access(description.listener.access());
        self.releases.follow(&description);
        self.causes.workload.follow(description.workload.version, description.attempt);
        self.description = description;
        self.revision = None;
        self.order_cost = None;
        self.data.retry_now();
        self.refusals = Refusals::default();
        self.memory.end_pauses();
        self.changes += 1;
    }

    /// Becomes the controller of the same service in another market, from the state in its folder. The gateway goes on.
    fn change_market(&mut self, secret: SignerSecret, description: Description) {
        tracing::info!(wallet = description.wallet, "the service moves to the next market");
        let former_replicas = FormerReplicas::new(self.replicas.for_gateway(&self.draining()));
        self.gateway.rename_replicas(former_id);
        let gateway = Arc::clone(&self.gateway);
        let serves_only = false;
        let claim = Claim::new(serves_only);
        *self = Self::new(self.folder.clone(), self.cache.clone(), secret, description, gateway, claim);
        self.former_replicas = former_replicas;
    }

    /// Observes, decides, and starts the jobs that are due. It never waits.
    fn step(&mut self) {
        self.replicas.renew_links(&self.description, &self.secret);
        self.replicas.note_health(self.gateway.replicas());
        let has_volumes = self.description.snapshots.is_some();
        let start_timeout = self.description.replicas.times.start;
        self.data.observe(self.replicas.members(self.decision.as_ref()), start_timeout);
        // If a replica fails while it waits for a handover, the rules must not blame its version.
        self.memory.note_awaited_handovers(&self.data.awaited_handovers());
        if let Some(observation) = self.observe() {
            let mut decision = decide(&self.settings(), &observation, &mut self.memory);
            if has_volumes {
                // A replica that this decision closes must not become the primary.
                self.data.observe(self.replicas.members(Some(&decision)), start_timeout);
                // Removes the closes that would lose data, such as that of the primary before its handover.
                self.data.correct_actions(&mut decision.actions, self.is_in_charge());
                // Asks for a snapshot before an update that touches the data, and for none during an update.
                self.time_snapshots(&decision);
                // If the version was just rejected as late, notes why, before its containers are gone.
                self.explain_late_version(&decision);
            }
            if let Some(primary) = self.data.primary() {
                // If the rules have decided to close the primary, `correct_actions` has removed that close. They have to
                // learn that: they never extend a replica that they believe closed, so its lease would run out.
                self.memory.call_off_close(primary);
            }
            // A version that its trial has proven becomes the one to go back to.
            self.releases.note_trial(decision.status.trial);
            if self.is_view_current() {
                self.revision.get_or_insert_with(|| self.description.revision());
            }
            self.act(&decision.actions);
            self.decision = Some(decision);
        }
        self.schedule();
        self.route_requests();
    }

    /// Tells the gateway which replicas there are, and which of them get requests.
    fn route_requests(&mut self) {
        let mut replicas = self.replicas.for_gateway(&self.draining());
        let max_drain = self.description.replicas.times.drain;
        self.gateway.set_busy_timeout(max_drain);
        let former = self.former_replicas.update(&self.gateway.replicas(), max_drain, Instant::now());
        replicas.extend_from_slice(former);
        self.gateway.set_replicas(replicas);
    }

    /// The replicas that get no new requests.
    fn draining(&self) -> Vec<LeaseId> {
        if self.description.snapshots.is_none() {
            return self.decision.as_ref().map(|decision| decision.draining.clone()).unwrap_or_default();
        }
        let receiver = self.only_receiver_of_requests();
        self.replicas.iter().map(|(id, _)| id).filter(|id| Some(*id) != receiver).collect()
    }

    /// The one replica that gets requests in a service with volumes, if any does.
    fn only_receiver_of_requests(&self) -> Option<LeaseId> {
        let primary = self.data.open_replica()?;
        // Only the controller that moves the data knows which replica has it, so one that has lost its claim sends no
        // requests.
        let has_lost_claim = self.claim.standing() == ClaimStatus::Other;
        // Requests wait while an update replaces the primary's containers.
        let is_held_for_update =
            self.decision.as_ref().is_some_and(|decision| decision.held.contains(&primary));
        if has_lost_claim || is_held_for_update { None } else { Some(primary) }
    }

    /// Whether the controller holds the claim and the key, as of the latest read.
    fn is_in_charge(&self) -> bool {
        let key = self.view.as_ref().map(|view| view.key_state(self.secret.address()));
        self.claim.standing() == ClaimStatus::Ours && matches!(key, Some(rules::KeyState::Valid { .. }))
    }

    /// Whether the latest read began after the last own transaction and the last new description.
    fn is_view_current(&self) -> bool {
        self.changes_read == Some(self.changes)
    }

    fn saved(&self) -> Saved {
        Saved::new(
            &self.description,
            self.secret.address(),
            &self.memory,
            &self.releases,
            &self.replicas,
            &self.outages,
            &self.causes.workload,
        )
    }
}

/// The span of the controller's work on one replica. It has no parent, so that a job which is started within one such
/// span does not name its lease twice.
fn lease_span(id: LeaseId) -> Span {
    tracing::info_span!(parent: None, "lease", id = id.0)
}

/// Keeps the latest failure of a kind, and logs it unless it is the same as before.
fn note(cause: &mut Option<String>, result: Result<(), Error>) {
    let message = result.err().map(|error| error.message);
    if let Some(error) = &message
        && message != *cause
    {
        tracing::warn!(error, "a step has failed");
    }
    *cause = message;
}
