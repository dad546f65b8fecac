//! The history of one replica, from which the controller judges whether it has started, has failed, or is on its way
//! out.
//!
//! A single failed probe must not cost a new lease, so a replica has failed only when it has been down for the grace
//! time. A timer that began anew at each answer would never catch a replica that keeps coming and going. So each second
//! of being down adds to a debt, `owed_time`, which serving pays off slowly. The replica has failed when the debt
//! reaches its maximum, and has recovered when it is paid.
//!
//! Only time in which the controller has watched counts against a replica. The controller is partitioned while no
//! replica and no provider answers it, and a running lease is not blamed for that time either.

use std::time::Duration;

use iono_primitives::ProviderId;
use serde::{Deserialize, Serialize};

use super::connectivity::Connectivity;
use super::update::Update;
use crate::decision::CloseReason;
use crate::observation::{Health, Lease, Phase, Problem, Replica, Rollout};
use crate::settings::{Times, Version};

/// A replica that has served this long without a break has proven its version. An earlier failure is a failed start.
pub(crate) const PROOF_TIME: Duration = Duration::from_mins(5);
/// An order that is not a running lease after this long is given up. Its match and confirmation take a minute or two.
const MAX_ORDERED_TIME: Duration = Duration::from_mins(10);
/// Seconds of serving that make up for one second of being down. So a replica that keeps coming and going fails too.
const SERVED_SECS_PER_DOWN_SEC: u32 = 10;
/// A starting workload may crash a few times, until a service that it needs is up. It gets this many grace times.
const GRACE_TIMES_AT_START: u32 = 2;

/// What has happened to a replica between two decisions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Change {
    /// A provider has won its order.
    Matched,
    /// It has served for [`PROOF_TIME`].
    Proved,
    /// Its provider has announced maintenance.
    GotNotice,
    /// The version that it has got in place has not come to serve, at this provider and for this reason.
    UpdateFailed(ProviderId, Problem),
    Failed,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Track {
    is_matched: bool,
    has_notice: bool,
    /// Whether it has ever answered. That is assumed of an old lease that the controller does not remember.
    pub(crate) has_served: bool,
    /// Whether it has served for [`PROOF_TIME`]. That is assumed of an old lease that the controller does not remember.
    pub(crate) is_established: bool,
    /// Whether it has to be replaced. That stays so for a while if it returns.
    pub(crate) has_failed: bool,
    /// What its provider has said when it last did not serve; `None` if the provider did not answer.
    pub(crate) problem: Option<Problem>,
    /// Time in which its order was open or its lease pending.
    #[serde(rename = "ordered_secs", with = "iono_time::seconds")]
    ordered_time: Duration,
    /// Time in which it was seen starting.
    #[serde(rename = "starting_secs", with = "iono_time::seconds")]
    starting_time: Duration,
    /// The part of `starting_time` in which its provider named a problem or did not answer.
    #[serde(rename = "troubled_secs", with = "iono_time::seconds")]
    troubled_time: Duration,
    /// Time for which it has served without a break.
    #[serde(rename = "serving_secs", with = "iono_time::seconds")]
    serving_time: Duration,
    /// Time in which it was seen down since it last served.
    #[serde(rename = "down_secs", with = "iono_time::seconds")]
    pub(crate) down_time: Duration,
    /// Time since it has failed, whether or not it has served in it.
    #[serde(rename = "failed_secs", with = "iono_time::seconds")]
    pub(crate) failed_for: Duration,
    /// Time that it has to serve to make up for being down.
    #[serde(rename = "owed_secs", with = "iono_time::seconds")]
    owed_time: Duration,
    /// Time in which it has had its data and its images, and has not served yet.
    #[serde(rename = "launching_secs", with = "iono_time::seconds")]
    launching_time: Duration,
    /// The version that it had at the last decision, if the service has volumes.
    version: Option<Version>,
    /// Its update in place, until the new version serves.
    pub(crate) update: Option<Update>,
    #[serde(skip)]
    pub(crate) recent: Recent,
}

/// The part of a replica's history that holds only while the controller watches without an interruption.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Recent {
    was_serving: Option<bool>,
    /// Time since the gateway stopped giving it requests.
    pub(crate) draining_for: Option<Duration>,
    /// Why it is being closed. A close cannot be called back, so the replica is not used again.
    pub(crate) closing: Option<CloseReason>,
    /// For how long its lease has run, if the controller has been partitioned since before that. It cannot have its
    /// manifest.
    pub(crate) empty_for: Option<Duration>,
    /// Whether it waits for the volumes of a primary that serves.
    pub(crate) awaits_handover: bool,
    /// Whether the gateway holds its requests back for an update.
    pub(crate) is_held: bool,
    /// Whether it runs a version that gets only the time of an update to answer.
    pub(crate) has_single_try: bool,
}

impl Track {
    /// The history of a replica that the controller sees for the first time.
    pub(crate) fn new(replica: &Replica, times: &Times, connectivity: Connectivity) -> Self {
        let is_old = replica.lease().is_some_and(|lease| lease.age >= times.start);
        let is_ordered_in_partition = connectivity.is_partitioned() && replica.lease().is_none();
        let recent =
            Recent { empty_for: is_ordered_in_partition.then_some(Duration::ZERO), ..Recent::default() };
        Self { has_served: is_old, is_established: is_old, recent, ..Self::default() }
    }

    /// Begins an update in place if the chain names another manifest for the lease. Reading that from the chain, and not
    /// from the controller's own decisions, lets any later run take the update up.
    pub(crate) fn notice_update(&mut self, replica: &Replica) {
        let earlier = self.version.replace(replica.version);
        let has_new_version = self.has_served && earlier.is_some_and(|earlier| earlier != replica.version);
        let is_unsent = replica.lease().is_some_and(|lease| lease.rollout == Rollout::Unsent);
        if has_new_version || (is_unsent && self.update.is_none()) {
            // The new version neither inherits the failures of the old one, nor its merits.
            *self = Self {
                is_matched: self.is_matched,
                has_notice: self.has_notice,
                has_served: true,
                version: self.version,
                update: Some(Update::default()),
                recent: self.recent,
                ..Self::default()
            };
        }
    }

    /// Takes in what has happened since the last decision.
    pub(crate) fn advance(
        &mut self,
        phase: &Phase,
        times: &Times,
        connectivity: Connectivity,
        watched: Duration,
    ) -> Vec<Change> {
        let mut changes = Vec::new();
        let had_failed = self.has_failed;
        if !self.is_matched && *phase != Phase::Ordered {
            self.is_matched = true;
            changes.push(Change::Matched);
        }
        if !connectivity.is_partitioned() {
            self.recent.empty_for = None;
        }
        if let Phase::Running(lease) = phase {
            let was_proof = self.serving_time >= PROOF_TIME;
            changes.extend(self.advance_update(lease, times, connectivity.connected_time(watched)));
            self.advance_lease(lease, times, connectivity, watched);
            if !was_proof && self.serving_time >= PROOF_TIME {
                self.is_established = true;
                changes.push(Change::Proved);
            }
            if lease.has_notice && !self.has_notice {
                changes.push(Change::GotNotice);
            }
            self.has_notice = lease.has_notice;
        } else {
            self.ordered_time += watched;
            self.has_failed = self.ordered_time >= MAX_ORDERED_TIME;
        }
        self.failed_for =
            if self.has_failed && had_failed { self.failed_for + watched } else { Duration::ZERO };
        if self.has_failed && !had_failed && self.recent.closing.is_none() {
            changes.push(Change::Failed);
        }
        changes
    }

    fn advance_update(&mut self, lease: &Lease, times: &Times, connected_time: Duration) -> Option<Change> {
        self.update.take_if(|_| Update::is_over(lease));
        // The silence of a provider says nothing about a version.
        let update = self.update.as_mut().filter(|_| lease.health != Health::Unreachable)?;
        let problem = update.count(lease.rollout, connected_time, times)?;
        Some(Change::UpdateFailed(lease.provider, problem))
    }

    fn advance_lease(&mut self, lease: &Lease, times: &Times, connectivity: Connectivity, watched: Duration) {
        self.recent.draining_for = self.recent.draining_for.map(|time| time + watched);
        self.recent.empty_for = self.recent.empty_for.map(|time| time + watched);

        // Time counts for a state only if the replica was in it at both ends.
        let is_serving = lease.health == Health::Serving;
        let is_unchanged = self.recent.was_serving.replace(is_serving) == Some(is_serving);
        let time = if is_unchanged { connectivity.connected_time(watched) } else { Duration::ZERO };
        // An update in place stops the containers on purpose, and has time limits of its own. The replica is still
        // blamed if its provider does not answer.
        let is_excused = self.update.is_some_and(|update| !update.has_failed);
        if is_excused && lease.health != Health::Unreachable {
            return;
        }
        if is_serving {
            self.count_serving(time);
            return;
        }
        self.note_problem(lease.health);
        if self.has_served {
            self.count_down(time, times);
        } else {
            self.count_starting(lease, time, times);
        }
    }

    fn count_serving(&mut self, time: Duration) {
        self.has_served = true;
        // After a failed update, the answers may be those of the old containers.
        if self.update.is_none() {
            self.serving_time += time;
        }
        self.down_time = Duration::ZERO;
        self.owed_time = self.owed_time.saturating_sub(time);
        if self.owed_time.is_zero() {
            self.has_failed = false;
            self.problem = None;
        }
    }

    fn count_down(&mut self, time: Duration, times: &Times) {
        let max_owed_time = times.grace.max(Duration::from_secs(1)).saturating_mul(SERVED_SECS_PER_DOWN_SEC);
        self.serving_time = Duration::ZERO;
        self.down_time += time;
        self.owed_time = max_owed_time.min(self.owed_time + time * SERVED_SECS_PER_DOWN_SEC);
        self.has_failed |= self.owed_time == max_owed_time;
    }

    fn count_starting(&mut self, lease: &Lease, time: Duration, times: &Times) {
        self.starting_time += time;
        // A workload without a known problem may be downloading a model, so it gets the whole start time. One that
        // crashes, or whose provider is silent, is given up much sooner.
        if lease.health != Health::NotServing(Problem::NoAnswer) {
            self.troubled_time += time;
        }
        let max_troubled_time = times.grace.max(Duration::from_secs(1)).saturating_mul(GRACE_TIMES_AT_START);
        self.has_failed |= self.starting_time >= times.start || self.troubled_time >= max_troubled_time;

        // In a service with volumes, requests wait while a new version starts. So that version gets only the time of an
        // update, which counts from when it has its data and its images.
        if matches!(lease.rollout, Rollout::Starting(_) | Rollout::Done) {
            self.launching_time += time;
        }
        self.has_failed |= self.recent.has_single_try && self.launching_time >= times.update();
    }

    fn note_problem(&mut self, health: Health) {
        self.problem = match health {
            // Between two crashes a workload is starting again, which must not hide the crashes.
            Health::NotServing(Problem::NoAnswer) => self.problem.or(Some(Problem::NoAnswer)),
            Health::NotServing(problem) => Some(problem),
            Health::Serving | Health::Unreachable => None,
        };
    }
}
