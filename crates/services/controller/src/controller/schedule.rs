//! Which jobs the controller starts when.
//!
//! A job is a slow step that runs beside the controller's loop. The claim is a value in the spending key's contract
//! that says which controller may order the service's replicas. A replica's route is how its provider is reached, with
//! the pin of the provider's certificate. A host is the lease in which a hosted controller itself runs.
//!
//! The loop calls [`Controller::act`] for the transactions that the rules have decided, and [`Controller::schedule`]
//! for all other jobs. A job is *due* if it does not run and its last run ended at least its pause ago. A *view* is one
//! read of the chain, and is *current* if that read began after the controller's last transaction.

use std::sync::Arc;
use std::time::Duration;

use iono_bindings::ILeaseBook::LeaseBook_WrongState;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_primitives::LeaseId;
use iono_service_rules::{Action, CloseReason, LastOrder, Placement, Rollout, Version};
use iono_time::days;
use tracing::Span;

use super::claim::ClaimStatus;
use super::connection::Connection;
use super::data_steps::{DataJob, DataOutcome};
use super::jobs::JobKey;
use super::link::Route;
use super::order::OrderPlan;
use super::view::Search;
use super::{Controller, Ordering, Outcome, garbage_collection, lease_span, order, replica_steps, view};
use crate::workload::{Workload, version_name};

/// The pause between two reads of the chain while an order is on its way.
const BUSY_READ_PAUSE: Duration = Duration::from_millis(500);
/// The pause between two reads of the chain while a replica does not serve, the chain does not answer, or the
/// controller does not hold the claim.
const WATCHFUL_READ_PAUSE: Duration = Duration::from_secs(3);
/// The pause between two reads of the chain while all is well. A notice or a revoked key is seen within this time. A
/// read costs about 190 of Alchemy's units, so an idle controller needs less than half of the free plan.
const IDLE_READ_PAUSE: Duration = Duration::from_secs(40);
/// Short leases are read at least this many times in their duration.
const MIN_READS_PER_LEASE: u32 = 8;
/// The pause before a step is repeated that has failed, or has not had its effect.
pub(super) const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// The pause between two questions to a provider about a replica.
const QUESTION_PAUSE: Duration = Duration::from_secs(1);
/// The pause between two questions to a provider during an update in place, for whose end requests wait.
const UPDATE_QUESTION_PAUSE: Duration = Duration::from_millis(250);
/// The pause between two questions to a provider about a replica that serves, although one of its other containers has
/// not started.
const SERVING_QUESTION_PAUSE: Duration = Duration::from_secs(10);
const LOOKUP_PAUSE: Duration = Duration::from_secs(2);
/// The pause between two reads of a serving replica's route. It can be long, since a provider announces its next pin
/// ahead.
const SERVING_ROUTE_PAUSE: Duration = Duration::from_hours(1);
const SILENT_ROUTE_PAUSE: Duration = Duration::from_secs(30);
/// The pause between two quotes for an order. A quote reads all providers, and the market's fees seldom change.
const QUOTE_PAUSE: Duration = Duration::from_hours(6);
const GARBAGE_COLLECTION_PAUSE: Duration = Duration::from_hours(1);
/// The pause between two attempts to postpone the time at which the host's lease stops renewing. That time is weeks
/// ahead, so many attempts may fail without harm.
const PROLONG_PAUSE: Duration = Duration::from_hours(6);
/// A replica that is extended is expected to run this much longer, which decides whether a lower rate is worth its gas.
const EXPECTED_LIFE: Duration = days(3);
/// How long a provider's answer shows that the controller's link works.
pub(super) const MARKET_ANSWER_LIFE: Duration = Duration::from_secs(30);

/// A slow step that runs beside the controller's loop.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Job {
    /// Connects the client to the market.
    Connect,
    /// Reads a view of the chain.
    Read,
    Claim,
    /// Reads what an order costs for the version with this number.
    Quote(u64),
    Order,
    /// Asks a few random providers, to tell a failure of the replicas from one of the controller's own network.
    AskMarket,
    WriteStatus,
    WriteState,
    CollectGarbage,
    /// Postpones the time at which the host's lease stops renewing.
    ProlongHost,
    /// Works on the volumes: a snapshot, a handover, or a read or write of their vault.
    Data,
    /// Finds a replica's manifest, and so its version.
    LookUp(LeaseId),
    Route(LeaseId),
    /// Gives a new replica's provider the images and the manifest.
    Deliver(LeaseId),
    /// Asks a replica's provider how the replica does.
    Ask(LeaseId),
    ReadLog(LeaseId),
    Extend(LeaseId),
    Update(LeaseId),
    SendManifest(LeaseId),
    Close(LeaseId),
}

impl JobKey for Job {
    fn span(self) -> Span {
        match self {
            Self::LookUp(id)
            | Self::Route(id)
            | Self::Deliver(id)
            | Self::Ask(id)
            | Self::ReadLog(id)
            | Self::Extend(id)
            | Self::Update(id)
            | Self::SendManifest(id)
            | Self::Close(id) => lease_span(id),
            _ => Span::none(),
        }
    }
}

impl Job {
    /// Whether the job may go on. `live` are the replicas that have not ended, and `watched` also those that have just
    /// ended.
    fn is_wanted(self, holds_claim: bool, live: &[LeaseId], watched: &[LeaseId]) -> bool {
        match self {
            Self::Deliver(id) | Self::Update(id) | Self::SendManifest(id) => {
                holds_claim && live.contains(&id)
            }
            Self::LookUp(id) | Self::Route(id) | Self::Ask(id) | Self::ReadLog(id) | Self::Extend(id) => {
                live.contains(&id)
            }
            // A read can show the end before the provider was told to delete the volumes.
            Self::Close(id) => watched.contains(&id),
            _ => true,
        }
    }
}

impl Controller {
    /// Sends the transactions of a decision. A later decision repeats those that are left out here.
    pub(super) fn act(&mut self, actions: &[Action]) {
        let Some(connection) = self.connection.clone() else { return };
        if !self.is_view_current() {
            return;
        }
        for action in actions {
            match *action {
                Action::Close { replica, reason } => self.start_close(&connection, replica, reason),
                Action::Extend { replica, duration } => self.start_extension(&connection, replica, duration),
                Action::Update { replica, version } => self.stage_update(&connection, replica, version),
                Action::SendManifest { replica } => self.send_manifest(&connection, replica),
                Action::Order { version, ref placement } => self.start_order(&connection, version, placement),
            }
        }
    }

    /// Closes a replica, and deletes its volumes if nobody needs them.
    fn start_close(&mut self, connection: &Connection, replica: LeaseId, reason: CloseReason) {
        let has_ended = self.replicas.get(replica).is_none();
        if has_ended || !self.jobs.is_due(Job::Close(replica), RETRY_PAUSE) {
            return;
        }
        let _span = lease_span(replica).entered();
        tracing::info!(lease = replica.0, "closing a replica, because {}", reason.describe());
        count("close");
        let client = connection.client.clone();
        let deletes_volumes = self.data.has_dispensable_volumes(replica);
        self.jobs.start(Job::Close(replica), async move {
            let has_ended_lease = match client.order(replica.0).end().await {
                // The lease has ended meanwhile, which is all that the close was for.
                Err(error) if error.is_revert::<LeaseBook_WrongState>() => Ok(true),
                ended => ended.map(|closed| closed.is_some()),
            };
            if deletes_volumes && has_ended_lease == Ok(true) {
                client.lease(replica.0).delete_volumes().await;
            }
            Outcome::Changed(replica, has_ended_lease.map(drop))
        });
    }

    fn start_extension(&mut self, connection: &Connection, replica: LeaseId, duration: Duration) {
        if !self.jobs.is_due(Job::Extend(replica), RETRY_PAUSE) {
            return;
        }
        let _span = lease_span(replica).entered();
        tracing::info!(lease = replica.0, secs = duration.as_secs(), "extending a replica");
        count("extend");
        let client = connection.client.clone();
        let secs = u32::try_from(duration.as_secs()).unwrap_or(u32::MAX);
        self.jobs.start(Job::Extend(replica), async move {
            let extended = client.lease(replica.0).extend_expecting(secs, EXPECTED_LIFE.as_secs()).await;
            Outcome::Changed(replica, extended.map(drop))
        });
    }

    fn start_order(&mut self, connection: &Arc<Connection>, version: Version, placement: &Placement) {
        // Without the cost, the rules have not checked the order against the limit.
        if self.order_cost.is_none() {
            return;
        }
        tracing::info!(version = version_name(version), "ordering a replica");
        count("order");
        let plan = OrderPlan {
            release: self.releases.of(version).clone(),
            times: self.description.replicas.times,
            placement: placement.clone(),
            occupied: self.replicas.iter().filter_map(|(_, replica)| replica.expected_provider()).collect(),
            silent: self.replicas.silent_providers(),
            claim: self.claim.id(),
        };
        let connection = Arc::clone(connection);
        self.ordering = Ordering::Told(LastOrder::Underway);
        self.jobs.start(Job::Order, async move {
            Outcome::Ordered(version, order::place(&connection, plan).await)
        });
    }

    /// Starts what no decision has to ask for, and ends the jobs of replicas that have ended.
    pub(super) fn schedule(&mut self) {
        let holds_claim = self.claim.standing() == ClaimStatus::Ours;
        let live: Vec<LeaseId> = self.replicas.iter().map(|(id, _)| id).collect();
        let watched = self.replicas.watched();
        self.jobs.retain(|job| job.is_wanted(holds_claim, &live, &watched));
        self.ask_providers();
        self.read_last_lines();
        self.schedule_for_data();
        let Some(connection) = self.connection.clone() else { return self.connect() };
        self.read_chain(&connection);
        if self.view.is_some() {
            self.schedule_for_service(&connection);
            self.schedule_for_replicas(&connection);
        }
    }

    /// Starts the next task on the replicas' volumes, such as a snapshot, and ends a task that has lost its purpose.
    fn schedule_for_data(&mut self) {
        let Some(settings) = &self.description.snapshots else { return };
        if self.data.is_task_in_vain()
            || matches!(self.claim.standing(), ClaimStatus::Other | ClaimStatus::Ended)
        {
            self.jobs.retain(|job| job != Job::Data);
            let failure = Error::new(ErrorKind::Failed, "the controller has lost that replica");
            self.data.end_task(DataOutcome { failure: Some(failure), ..DataOutcome::default() });
        }
        let Some(connection) = self.connection.as_ref().filter(|_| self.is_in_charge()) else {
            return self.data.cancel_drain();
        };
        let in_flight = self.replicas.iter().filter_map(|(_, replica)| replica.in_flight()).sum();
        if let Some(task) = self.data.begin_task(settings, in_flight) {
            let job = DataJob {
                client: connection.client.clone(),
                service: self.description.name.clone(),
                settings: settings.clone(),
                cache: self.folder.vault_cache(),
                parting_snapshot: self.data.replaceable_snapshot(),
            };
            self.jobs.start(Job::Data, async move { Outcome::Data(Box::new(job.run(task.step).await)) });
        }
    }

    fn connect(&mut self) {
        if self.jobs.is_due(Job::Connect, WATCHFUL_READ_PAUSE) {
            let open = Connection::open(
                self.folder.clone(),
                self.cache.clone(),
                self.description.clone(),
                self.secret.clone(),
            );
            self.jobs.start(Job::Connect, async move { Outcome::Connected(open.await.map(Arc::new)) });
        }
    }

    fn read_chain(&mut self, connection: &Arc<Connection>) {
        if self.jobs.is_due(Job::Read, self.read_pause()) {
            let search = Search {
                ids: self.replicas.watched(),
                orders_read: self.replicas.orders_read(),
                signer: self.secret.address(),
            };
            let changes = self.changes;
            let read = view::read(Arc::clone(connection), search);
            self.jobs.start(Job::Read, async move { Outcome::Read(changes, read.await) });
        }
    }

    fn read_pause(&self) -> Duration {
        let is_any_ordered = self.replicas.iter().any(|(_, replica)| !replica.is_running());
        let is_any_silent = self.replicas.iter().any(|(_, replica)| !replica.is_serving());
        // A controller without the claim still runs a gateway. It reads often, since it has to learn of a new replica
        // before the controller with the claim closes the old one.
        let holds_claim = self.claim.standing() == ClaimStatus::Ours;
        if !self.is_view_current() {
            Duration::ZERO
        } else if is_any_ordered && self.view.is_some() {
            BUSY_READ_PAUSE
        } else if is_any_silent || !holds_claim || self.view.is_none() {
            WATCHFUL_READ_PAUSE
        } else {
            IDLE_READ_PAUSE.min(self.description.replicas.times.lease / MIN_READS_PER_LEASE)
        }
    }

    /// Starts the jobs of the service as a whole: its claim, the quote of an order, the test of its network, the
    /// renewal of its host, and garbage collection.
    fn schedule_for_service(&mut self, connection: &Arc<Connection>) {
        let Some(view) = &self.view else { return };

        let is_to_claim =
            self.claim.standing() == ClaimStatus::Unclaimed && view.can_send(self.secret.address());
        if is_to_claim && self.is_view_current() && self.jobs.is_due(Job::Claim, RETRY_PAUSE) {
            let connection = Arc::clone(connection);
            let id = self.claim.id();
            let claim = async move {
                Outcome::Claimed(connection.key.claim_group(connection.group, id).await.map(drop))
            };
            self.jobs.start(Job::Claim, claim);
        }

        let release = self.releases.to_order();
        let quote = Job::Quote(release.workload.version.0);
        let quote_pause = if self.order_cost.is_some() { QUOTE_PAUSE } else { QUESTION_PAUSE };
        if self.jobs.is_due(quote, quote_pause) {
            let connection = Arc::clone(connection);
            let release = release.clone();
            let times = self.description.replicas.times;
            self.jobs.start(quote, async move {
                Outcome::Quoted(order::cost(&connection, &release, &times).await)
            });
        }

        let may_seem_partitioned =
            self.replicas.is_unanswered() || self.replicas.iter().any(|(id, _)| self.data.waits_in_vain(id));
        if may_seem_partitioned && self.jobs.is_due(Job::AskMarket, RETRY_PAUSE) {
            let connection = Arc::clone(connection);
            let ask =
                async move { Outcome::MarketAsked(order::reaches_market(&connection).await == Ok(true)) };
            self.jobs.start(Job::AskMarket, ask);
        }

        // The reserve is money that the replicas leave for the host's lease, so only a hosted controller has one.
        let is_hosted = !self.description.terms.reserve.is_zero();
        if is_hosted
            && self.claim.standing() == ClaimStatus::Ours
            && self.jobs.is_due(Job::ProlongHost, PROLONG_PAUSE)
        {
            let connection = Arc::clone(connection);
            self.jobs.start(Job::ProlongHost, async move {
                Outcome::HostProlonged(connection.prolong_host().await)
            });
        }

        if self.jobs.is_due(Job::CollectGarbage, GARBAGE_COLLECTION_PAUSE) {
            let images = self.releases.all().flat_map(|release| release.workload.own_images()).collect();
            let collection = garbage_collection::collect(
                connection.client.clone(),
                self.folder.clone(),
                self.replicas.watched(),
                images,
            );
            self.jobs.start(Job::CollectGarbage, async move { Outcome::Stored(collection.await) });
        }
    }

    /// Starts for each replica the lookup of its manifest, the delivery of that manifest, and the read of its route.
    fn schedule_for_replicas(&mut self, connection: &Arc<Connection>) {
        let holds_claim = self.claim.standing() == ClaimStatus::Ours;
        let start_timeout = self.description.replicas.times.start;
        let has_volumes = self.description.snapshots.is_some();
        for (id, replica) in self.replicas.iter() {
            // Only the manifest of a replica with volumes changes.
            let needs_lookup = replica.version().is_none() || (has_volumes && replica.has_unread_manifest());
            if needs_lookup && self.jobs.is_due(Job::LookUp(id), LOOKUP_PAUSE) {
                let changes = replica.manifest_changes().filter(|_| has_volumes);
                let client = connection.client.clone();
                let is_running = replica.is_running();
                let known: Vec<Workload> =
                    self.releases.all().map(|release| release.workload.clone()).collect();
                let look_up = async move {
                    Outcome::LookedUp(
                        id,
                        changes,
                        replica_steps::look_up_version(&client, id, is_running, &known).await,
                    )
                };
                self.jobs.start(Job::LookUp(id), look_up);
            }
            if holds_claim && replica.needs_delivery() && self.jobs.is_due(Job::Deliver(id), RETRY_PAUSE) {
                let client = connection.client.clone();
                let has_lost_manifest = replica.has_lost_manifest();
                self.jobs.start(Job::Deliver(id), async move {
                    Outcome::Delivered(
                        id,
                        replica_steps::deliver(&client, id, has_lost_manifest, start_timeout).await,
                    )
                });
            }
            let route_pause = match replica.has_route() {
                false => QUESTION_PAUSE,
                true if replica.is_serving() => SERVING_ROUTE_PAUSE,
                true => SILENT_ROUTE_PAUSE,
            };
            if let Some(provider) = replica.provider()
                && self.jobs.is_due(Job::Route(id), route_pause)
            {
                let connection = Arc::clone(connection);
                self.jobs.start(Job::Route(id), async move {
                    Outcome::Routed(id, Route::read(&connection, provider).await)
                });
            }
        }
    }

    /// Asks the providers of the replicas that do not serve, or whose manifest is still being applied.
    fn ask_providers(&mut self) {
        let has_volumes = self.description.snapshots.is_some();
        for (id, replica) in self.replicas.iter() {
            let is_rolling_out =
                has_volumes && replica.rollout().is_some_and(|rollout| rollout != Rollout::Done);
            let pause = if is_rolling_out && self.is_updating(id) {
                UPDATE_QUESTION_PAUSE
            } else if !replica.is_serving() {
                QUESTION_PAUSE
            } else if is_rolling_out {
                SERVING_QUESTION_PAUSE
            } else {
                continue;
            };
            if self.jobs.is_due(Job::Ask(id), pause)
                && let Some(api) = replica.lease_api()
            {
                self.jobs.start(Job::Ask(id), async move {
                    Outcome::Asked(id, replica_steps::ask_provider(api, id).await)
                });
            }
        }
    }

    /// Writes a file of the folder on another thread, since a disk can be slow too.
    pub(super) fn write_file(&mut self, job: Job, name: &'static str, content: Vec<u8>) {
        let folder = self.folder.clone();
        self.jobs.start(job, async move {
            let written = tokio::task::spawn_blocking(move || folder.write(name, &content)).await;
            let written: Result<Result<()>> =
                written.or_fail(ErrorKind::Failed, format_args!("cannot write {name}"));
            Outcome::Stored(written.flatten())
        });
    }
}

pub(super) fn count(action: &'static str) {
    metrics::counter!("iono_service_actions_total", "action" => action).increment(1);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_its_close_outlasts_a_replica() {
        let [forgotten, ended] = [6, 7].map(LeaseId);
        let jobs = [Job::Close(ended), Job::Extend(ended), Job::Update(ended), Job::Close(forgotten)];
        assert_eq!(jobs.map(|job| job.is_wanted(true, &[], &[ended])), [true, false, false, false]);
    }
}
