//! The controller's loop. It owns all state, and starts each slow step as a job whose outcome it takes in later. So no
//! chain, provider or disk can hold up a decision or the gateway.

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
mod order;
mod releases;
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
use std::time::{Duration, Instant};

use iono_client::{Error, ErrorKind, Result};
use iono_gateway::{Gateway, Load};
use iono_primitives::LeaseId;
use iono_service_rules::health::Outages;
use iono_service_rules::{
    self as rules, ChainView, Decision, Funds, LastOrder, Memory, Observation, Rollout, Settings, Times,
    Version, decide,
};
use iono_time::Timestamp;
use tracing::Span;

use self::claim::{Claim, ClaimStatus};
use self::connection::Connection;
use self::data::Data;
use self::data_steps::DataOutcome;
use self::former_replicas::{FormerReplicas, former_id};
use self::jobs::Jobs;
use self::order::{OrderCost, OrderFailure, PlacedOrder};
use self::releases::Releases;
use self::replica_steps::{Lookup, ProviderReport};
use self::replicas::{Replica, Replicas};
use self::saved::Saved;
use self::schedule::Job;
use self::updates::Refusals;
use self::view::View;
use self::workload_failure::WorkloadFailure;
use crate::description::Description;
use crate::folder::Folder;
use crate::signers::SignerSecret;

pub use self::run::{RunOptions, run};

/// The number of leases beyond the largest number of replicas, while one is replaced.
const SURGE: u32 = 1;

/// What a job has found out or done.
enum Outcome {
    Connected(Result<Arc<Connection>>),
    /// The chain, as of a read that began after this number of changes.
    Read(u64, Result<Box<View>>),
    Claimed(Result<()>),
    Quoted(Result<OrderCost>),
    Ordered(Version, Result<PlacedOrder, OrderFailure>),
    /// The lease with this number was extended or closed.
    Changed(LeaseId, Result<()>),
    /// The chain names this version for this lease.
    Staged(LeaseId, Version, Result<()>),
    /// The manifest of a replica, as of this number of its changes.
    LookedUp(LeaseId, Option<u16>, Lookup),
    Routed(LeaseId, Result<link::Route>),
    Delivered(LeaseId, Result<()>),
    /// What a replica's provider says of it; `None` if the provider has not answered.
    Asked(LeaseId, Option<ProviderReport>),
    /// The last lines of a replica's log; `None` if the log has none, or cannot be read.
    LastLines(LeaseId, Option<String>),
    MarketAsked(bool),
    HostProlonged(Result<()>),
    Data(Box<DataOutcome>),
    /// Files were written or deleted.
    Stored(Result<()>),
}

impl Outcome {
    /// The number of the lease that the job has worked on, if it was for one replica.
    fn lease(&self) -> Option<LeaseId> {
        match self {
            Self::Changed(id, _)
            | Self::Staged(id, ..)
            | Self::LookedUp(id, ..)
            | Self::Routed(id, _)
            | Self::Delivered(id, _)
            | Self::Asked(id, _)
            | Self::LastLines(id, _) => Some(*id),
            _ => None,
        }
    }
}

/// How far the last order has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Ordering {
    /// The state of the last order, as the rules are told it.
    Told(LastOrder),
    /// The order is in a block under this number, and no view has had the chance to list it.
    Placed(LeaseId),
}

/// The latest failures, which the status names as causes.
#[derive(Debug, Default)]
struct Causes {
    chain: Option<String>,
    claim: Option<String>,
    quote: Option<String>,
    order: Option<String>,
    change: Option<String>,
    workload: WorkloadFailure,
    description: Option<String>,
    disk: Option<String>,
}

struct Controller {
    folder: Folder,
    /// The cache of its client, which notes the signer's transactions.
    cache: PathBuf,
    secret: SignerSecret,
    description: Description,
    gateway: Arc<Gateway>,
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
    former_replicas: FormerReplicas,
    releases: Releases,
    /// The state of the service's volumes. It stays empty unless the description has snapshots.
    data: Data,
    refusals: Refusals,
    memory: Memory,
    ordering: Ordering,
    order_cost: Option<OrderCost>,
    /// When a provider of the market has last answered.
    market_answered: Option<Instant>,
    load: Load,
    decision: Option<Decision>,
    /// The revision of the description on which a decision with a current view was based.
    revision: Option<String>,
    causes: Causes,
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
        *self = Self::new(
            self.folder.clone(),
            self.cache.clone(),
            secret,
            description,
            gateway,
            Claim::new(false),
        );
        self.former_replicas = former_replicas;
    }

    /// Observes, decides, and starts the jobs that are due. It never waits.
    fn step(&mut self) {
        self.replicas.renew_links(&self.description, &self.secret);
        self.replicas.note_health(self.gateway.replicas());
        let has_volumes = self.description.snapshots.is_some();
        let start_timeout = self.description.replicas.times.start;
        self.data.observe(self.replicas.members(self.decision.as_ref()), start_timeout);
        self.memory.note_awaited_handovers(&self.data.awaited_handovers());
        if let Some(observation) = self.observe() {
            let mut decision = decide(&self.settings(), &observation, &mut self.memory);
            if has_volumes {
                // A replica that this decision closes must not become the primary.
                self.data.observe(self.replicas.members(Some(&decision)), start_timeout);
                self.data.correct_actions(&mut decision.actions, self.is_in_charge());
                self.time_snapshots(&decision);
                self.explain_late_version(&decision);
            }
            if let Some(primary) = self.data.primary() {
                // The rules never extend a replica that they believe closed, so one that returns would run out.
                self.memory.call_off_close(primary);
            }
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
        // Only the controller that moves the data knows which replica has it.
        let open = self.data.open_replica().filter(|_| self.claim.standing() != ClaimStatus::Other);
        let open = open.filter(|id| !self.decision.iter().any(|decision| decision.held.contains(id)));
        self.replicas.iter().map(|(id, _)| id).filter(|id| Some(*id) != open).collect()
    }

    /// Whether the controller holds the claim and the key, as of the latest read.
    fn is_in_charge(&self) -> bool {
        let key = self.view.as_ref().map(|view| view.key_state(self.secret.address()));
        self.claim.standing() == ClaimStatus::Ours && matches!(key, Some(rules::KeyState::Valid { .. }))
    }

    fn is_view_current(&self) -> bool {
        self.changes_read == Some(self.changes)
    }

    fn settings(&self) -> Settings {
        let replicas = &self.description.replicas;
        // The rules count in whole seconds.
        let handover_time = Duration::from_secs(self.data.handover_time().as_secs());
        Settings {
            wanted: self.releases.wanted().workload.version,
            fallback: self.releases.fallback_version(),
            attempt: self.description.attempt,
            min_replicas: replicas.min,
            max_replicas: replicas.max.max(replicas.min).max(1),
            surge: SURGE,
            requests_per_replica: replicas.requests_per_replica.max(1),
            has_volumes: self.description.snapshots.is_some(),
            times: Times { start: replicas.times.start + handover_time, ..replicas.times },
        }
    }

    /// Collects what the rules need for a decision. `None` while the controller lacks something that it will know in a
    /// moment, and without which it would decide wrongly.
    fn observe(&mut self) -> Option<Observation> {
        let chain = match &self.view {
            Some(view) => Some(self.chain_view(view)?),
            None if self.causes.chain.is_none() => return None,
            None => None,
        };
        let last_order = match self.ordering {
            Ordering::Told(last_order) => last_order,
            Ordering::Placed(_) => LastOrder::Underway,
        };
        // The rules have to hear of a failure exactly once.
        if matches!(last_order, LastOrder::NoProvider | LastOrder::Failed) {
            self.ordering = Ordering::Told(LastOrder::Settled);
        }
        self.load = self.gateway.take_load();
        Some(Observation {
            now: Timestamp::now(),
            chain,
            peak_requests: u32::try_from(self.load.peak).unwrap_or(u32::MAX),
            reaches_providers: self
                .market_answered
                .is_some_and(|at| at.elapsed() < schedule::MARKET_ANSWER_LIFE),
            last_order,
        })
    }

    fn chain_view(&self, view: &View) -> Option<ChainView> {
        let key = view.key_state(self.secret.address());
        let claim = match self.claim.standing() {
            ClaimStatus::Unclaimed if view.can_send(self.secret.address()) => return None,
            // A controller that cannot send does nothing either way, and the rules then tell why.
            ClaimStatus::Ours | ClaimStatus::Unclaimed => rules::Claim::Ours,
            ClaimStatus::Other => rules::Claim::Other,
            ClaimStatus::Ended => rules::Claim::Ended,
        };

        let reserve = self.description.terms.reserve;
        let cost = self.order_cost.unwrap_or_default();
        let funds = Funds {
            limit_left: view.key.left().saturating_sub(reserve).saturating_to(),
            balance: view.key.free.saturating_sub(reserve).saturating_to(),
            order_reserve: cost.reserve,
            order_deposit: cost.deposit,
            transactions_left: view.transactions_left(),
        };
        let mut replicas = self.replicas.live(view, self.releases.to_order().workload.version);
        for replica in &mut replicas {
            self.data.correct_health(replica);
            self.add_possible_updates(replica);
        }
        Some(ChainView { claim, key, funds, replicas, ended: self.replicas.ended() })
    }

    fn take_in(&mut self, outcome: Outcome) {
        let _span = outcome.lease().map(|id| lease_span(id).entered());
        match outcome {
            Outcome::Connected(Ok(connection)) => self.connection = Some(connection),
            Outcome::Connected(Err(error)) => self.take_view(self.changes, Err(error)),
            Outcome::Read(changes, view) => self.take_view(changes, view),
            Outcome::Claimed(claimed) => {
                if claimed.is_ok() {
                    self.claim.note_mined();
                }
                note(&mut self.causes.claim, claimed);
                self.changes += 1;
            }
            Outcome::Quoted(cost) => {
                self.order_cost = cost.as_ref().ok().copied().or(self.order_cost);
                note(&mut self.causes.quote, cost.map(drop));
            }
            Outcome::Ordered(version, placed) => self.take_order(version, placed),
            Outcome::Changed(_, changed) => {
                note(&mut self.causes.change, changed);
                self.changes += 1;
            }
            Outcome::Staged(id, version, staged) => self.take_staged_update(id, version, staged),
            Outcome::LookedUp(id, changes, lookup) => {
                self.replicas.note_lookup(id, changes, lookup, &self.releases)
            }
            Outcome::Routed(id, Ok(route)) => self.replicas.set_route(id, route),
            Outcome::Routed(id, Err(error)) => {
                tracing::warn!(lease = id.0, error = error.message, "cannot read a route")
            }
            Outcome::Delivered(id, Ok(())) => self.replicas.note_delivered(id),
            Outcome::Delivered(id, Err(error)) => {
                tracing::warn!(lease = id.0, error = error.message, "a replica has not started")
            }
            Outcome::Asked(id, report) => self.take_report(id, report),
            Outcome::LastLines(id, lines) => self.take_last_lines(id, lines),
            Outcome::MarketAsked(true) => self.market_answered = Some(Instant::now()),
            Outcome::MarketAsked(false) | Outcome::HostProlonged(Ok(())) => {}
            Outcome::HostProlonged(Err(error)) => {
                tracing::warn!(error = error.message, "the renewal of the host's lease was not prolonged");
            }
            Outcome::Data(outcome) => self.data.end_task(*outcome),
            Outcome::Stored(stored) => note(&mut self.causes.disk, stored),
        }
    }

    fn take_report(&mut self, id: LeaseId, report: Option<ProviderReport>) {
        let is_rolled_out =
            |replicas: &Replicas| replicas.get(id).and_then(Replica::rollout) == Some(Rollout::Done);
        let was_rolled_out = is_rolled_out(&self.replicas);
        if let Some(problem) = self.replicas.note_report(id, report) {
            tracing::warn!(lease = id.0, problem, "a replica does not serve");
            self.causes.workload.reason = Some(problem);
        }
        if !was_rolled_out && is_rolled_out(&self.replicas) {
            self.reconnect_after_update(id);
        }
    }

    fn take_view(&mut self, changes: u64, read: Result<Box<View>>) {
        self.changes_read = Some(changes);
        let view = match read {
            Ok(view) => view,
            Err(error) => {
                self.view = None;
                return note(&mut self.causes.chain, Err(error));
            }
        };
        self.causes.chain = None;
        self.replicas.update(&view);
        for provider in self.replicas.take_declines() {
            tracing::info!(provider = provider.0, "a provider has not taken a direct order; ordering again");
            if let Some(connection) = &self.connection {
                connection.keeper.note_declined(provider.0);
            }
        }
        // An older view may lack the controller's own claim or order.
        if self.is_view_current() {
            self.claim.note_on_chain(view.claim);
            if let Ordering::Placed(id) = self.ordering {
                if view.orders.iter().any(|order| order.id == id) {
                    self.ordering = Ordering::Told(LastOrder::Settled);
                } else {
                    self.give_up_uncertain_order();
                }
            }
        }
        self.view = Some(view);
    }

    fn take_order(&mut self, version: Version, placed: Result<PlacedOrder, OrderFailure>) {
        self.changes += 1;
        match &placed {
            Ok(order) => {
                self.replicas.add_own(*order, version, &self.releases);
                self.ordering = Ordering::Placed(order.id);
            }
            Err(failure) if failure.may_be_mined => self.give_up_uncertain_order(),
            Err(failure) if failure.error.kind == ErrorKind::NoMatch => {
                self.ordering = Ordering::Told(LastOrder::NoProvider);
            }
            Err(_) => self.ordering = Ordering::Told(LastOrder::Failed),
        }
        note(&mut self.causes.order, placed.map(drop).map_err(|failure| failure.error));
    }

    /// Gives up an order whose fate is unknown, by renewing the claim. An order that may still be mined could become a
    /// second one beside its retry. After a new claim it is either on the chain, or can only fail.
    fn give_up_uncertain_order(&mut self) {
        self.claim.renew();
        self.ordering = Ordering::Told(LastOrder::Failed);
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
