//! The history of one replica, from which the controller judges whether it has started, has failed, or is on its way
//! out.
//!
//! A single failed probe must not cost a new lease, so a replica has failed only when it has been down for the grace
//! time. A timer that began anew at each answer would never catch a replica that keeps coming and going. So each second
//! of being down adds to a debt, `owed_secs`, which serving pays off slowly. The replica has failed when the debt
//! reaches its maximum, and has recovered when it is paid.
//!
//! Only time in which the controller has watched counts against a replica. The controller is partitioned while no
//! replica and no provider answers it, and a running lease is not blamed for that time either.

use iono_time::MINUTE;
use serde::{Deserialize, Serialize};

use super::connectivity::Connectivity;
use super::update::Update;
use crate::decision::CloseReason;
use crate::observation::{Health, Lease, Phase, Problem, ProviderId, Replica, Rollout};
use crate::settings::{Times, Version};

/// A replica that has served this long without a break has proven its version. An earlier failure is a failed start.
pub(crate) const PROOF_SECS: u64 = 5 * MINUTE;
/// An order that is not a running lease after this long is given up. Its match and confirmation take a minute or two.
const MAX_ORDERED_SECS: u64 = 10 * MINUTE;
/// Seconds of serving that make up for one second of being down. So a replica that keeps coming and going fails too.
const SERVED_SECS_PER_DOWN_SEC: u64 = 10;
/// A starting workload may crash a few times, until a service that it needs is up. It gets this many grace times.
const GRACE_TIMES_AT_START: u64 = 2;

/// What has happened to a replica between two decisions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Change {
    /// A provider has won its order.
    Matched,
    /// It has served for [`PROOF_SECS`].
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
    /// Whether it has served for [`PROOF_SECS`]. That is assumed of an old lease that the controller does not remember.
    pub(crate) is_established: bool,
    /// Whether it has to be replaced. That stays so for a while if it returns.
    pub(crate) has_failed: bool,
    /// What its provider has said when it last did not serve; `None` if the provider did not answer.
    pub(crate) problem: Option<Problem>,
    /// Seconds in which its order was open or its lease pending.
    ordered_secs: u64,
    /// Seconds in which it was seen starting.
    starting_secs: u64,
    /// The part of `starting_secs` in which its provider named a problem or did not answer.
    troubled_secs: u64,
    /// Seconds for which it has served without a break.
    serving_secs: u64,
    /// Seconds in which it was seen down since it last served.
    pub(crate) down_secs: u64,
    /// Seconds since it has failed, whether or not it has served in them.
    pub(crate) failed_secs: u64,
    /// Seconds that it has to serve to make up for being down.
    owed_secs: u64,
    /// Seconds in which it has had its data and its images, and has not served yet.
    launching_secs: u64,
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
    /// Seconds since the gateway stopped giving it requests.
    pub(crate) draining_secs: Option<u64>,
    /// Why it is being closed. A close cannot be called back, so the replica is not used again.
    pub(crate) closing: Option<CloseReason>,
    /// For how long its lease has run, if the controller has been partitioned since before that. It cannot have its
    /// manifest.
    pub(crate) empty_secs: Option<u64>,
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
        let is_old = replica.lease().is_some_and(|lease| lease.age_secs >= times.start_secs);
        let is_ordered_in_partition = connectivity.is_partitioned() && replica.lease().is_none();
        let recent = Recent { empty_secs: is_ordered_in_partition.then_some(0), ..Recent::default() };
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
        watched_secs: u64,
    ) -> Vec<Change> {
        let mut changes = Vec::new();
        let had_failed = self.has_failed;
        if !self.is_matched && *phase != Phase::Ordered {
            self.is_matched = true;
            changes.push(Change::Matched);
        }
        if !connectivity.is_partitioned() {
            self.recent.empty_secs = None;
        }
        if let Phase::Running(lease) = phase {
            let was_proof = self.serving_secs >= PROOF_SECS;
            changes.extend(self.advance_update(lease, times, connectivity.connected_secs(watched_secs)));
            self.advance_lease(lease, times, connectivity, watched_secs);
            if !was_proof && self.serving_secs >= PROOF_SECS {
                self.is_established = true;
                changes.push(Change::Proved);
            }
            if lease.has_notice && !self.has_notice {
                changes.push(Change::GotNotice);
            }
            self.has_notice = lease.has_notice;
        } else {
            self.ordered_secs += watched_secs;
            self.has_failed = self.ordered_secs >= MAX_ORDERED_SECS;
        }
        self.failed_secs = if self.has_failed && had_failed { self.failed_secs + watched_secs } else { 0 };
        if self.has_failed && !had_failed && self.recent.closing.is_none() {
            changes.push(Change::Failed);
        }
        changes
    }

    fn advance_update(&mut self, lease: &Lease, times: &Times, connected_secs: u64) -> Option<Change> {
        self.update.take_if(|_| Update::is_over(lease));
        // The silence of a provider says nothing about a version.
        let update = self.update.as_mut().filter(|_| lease.health != Health::Unreachable)?;
        let problem = update.count(lease.rollout, connected_secs, times)?;
        Some(Change::UpdateFailed(lease.provider, problem))
    }

    fn advance_lease(&mut self, lease: &Lease, times: &Times, connectivity: Connectivity, watched_secs: u64) {
        self.recent.draining_secs = self.recent.draining_secs.map(|secs| secs + watched_secs);
        self.recent.empty_secs = self.recent.empty_secs.map(|secs| secs + watched_secs);

        // Time counts for a state only if the replica was in it at both ends.
        let is_serving = lease.health == Health::Serving;
        let is_unchanged = self.recent.was_serving.replace(is_serving) == Some(is_serving);
        let secs = if is_unchanged { connectivity.connected_secs(watched_secs) } else { 0 };
        // An update in place stops the containers on purpose, and has time limits of its own. The replica is still
        // blamed if its provider does not answer.
        let is_excused = self.update.is_some_and(|update| !update.has_failed);
        if is_excused && lease.health != Health::Unreachable {
            return;
        }
        if is_serving {
            self.count_serving(secs);
            return;
        }
        self.note_problem(lease.health);
        if self.has_served {
            self.count_down(secs, times);
        } else {
            self.count_starting(lease, secs, times);
        }
    }

    fn count_serving(&mut self, secs: u64) {
        self.has_served = true;
        // After a failed update, the answers may be those of the old containers.
        if self.update.is_none() {
            self.serving_secs += secs;
        }
        self.down_secs = 0;
        self.owed_secs = self.owed_secs.saturating_sub(secs);
        if self.owed_secs == 0 {
            self.has_failed = false;
            self.problem = None;
        }
    }

    fn count_down(&mut self, secs: u64, times: &Times) {
        let max_owed_secs = times.grace_secs.max(1).saturating_mul(SERVED_SECS_PER_DOWN_SEC);
        self.serving_secs = 0;
        self.down_secs += secs;
        self.owed_secs = max_owed_secs.min(self.owed_secs + secs * SERVED_SECS_PER_DOWN_SEC);
        self.has_failed |= self.owed_secs == max_owed_secs;
    }

    fn count_starting(&mut self, lease: &Lease, secs: u64, times: &Times) {
        self.starting_secs += secs;
        // A workload without a known problem may be downloading a model, so it gets the whole start time. One that
        // crashes, or whose provider is silent, is given up much sooner.
        if lease.health != Health::NotServing(Problem::NoAnswer) {
            self.troubled_secs += secs;
        }
        let max_troubled_secs = times.grace_secs.max(1).saturating_mul(GRACE_TIMES_AT_START);
        self.has_failed |= self.starting_secs >= times.start_secs || self.troubled_secs >= max_troubled_secs;

        // In a service with volumes, requests wait while a new version starts. So that version gets only the time of an
        // update, which counts from when it has its data and its images.
        if matches!(lease.rollout, Rollout::Starting(_) | Rollout::Done) {
            self.launching_secs += secs;
        }
        self.has_failed |= self.recent.has_single_try && self.launching_secs >= times.update_secs();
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
