//! Keeps the data of a service with volumes safe while replicas come and go. It schedules snapshots and handovers, and
//! corrects the general rules, which treat replicas as interchangeable.
//!
//! The primary is the one replica that has the data and gets requests. A handover takes a last snapshot of it, the
//! parting snapshot, and restores that in a new replica, the successor. A vault stores the snapshots and a record of
//! these roles, which together are the holdings. `volume_handover.rs` in the rules chooses the next step, and
//! `data_steps.rs` carries it out.
//!
//! A snapshot stops the primary, unless the owner has named a hook, a command that prepares the files while it runs. A
//! handover always stops it. The requests are drained before a stop, and the primary is excused during it: it does not
//! count as down.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use iono_client::time::format_span;
use iono_health::{Finding, capitalised};
use iono_primitives::LeaseId;
use iono_service_rules::health::SNAPSHOT_FAILED;
use iono_service_rules::volume_handover::{Activity, LastSnapshot, Member, Roles, Step};
use iono_service_rules::{self as rules, Action, CloseReason, Health, Phase, Problem, health};
use iono_snapshots::declared_volumes;
use iono_tasks::{Backoff, Retries};
use iono_time::{Timestamp, unix_now};

use super::data_steps::{DataOutcome, Holdings};
use crate::description::{Description, Snapshots};
use crate::status::SnapshotStatus;
use crate::vault;

/// How long requests get to finish before a stop. All new ones wait meanwhile.
const DRAIN: Duration = Duration::from_secs(10);
/// The vault is read this often, to learn of its alarm.
const READ_PAUSE: Duration = Duration::from_hours(1);
const READ_RETRY_PAUSE: Duration = Duration::from_secs(10);
/// The backoff after a failed step. Each attempt may stop the primary, and pays for what it has uploaded.
const STEP_RETRY: Backoff = Backoff::doubling(Duration::from_secs(15), Duration::from_hours(1));
/// The pause after a failed snapshot lasts so many times as long as the attempt, up to the interval.
const PAUSE_PER_ATTEMPT_TIME: u32 = 10;
/// The first snapshot comes early. It saves what the owner has set up, and shows whether the hook works.
const FIRST_SNAPSHOT_DELAY: Duration = Duration::from_mins(15);
/// A replica that still waits after so many handovers is given up, or its provider could keep the service down.
const MAX_HANDOVERS: u32 = 3;
/// The time in which a provider's answers show that a handover has ended.
const HANDOVER_PAUSE: Duration = Duration::from_secs(15);
/// The latest snapshot is overdue after two intervals and this time.
const OVERDUE_MARGIN: Duration = Duration::from_mins(15);

/// The state of a service's data. At most one job works on it at a time.
#[derive(Default)]
pub(super) struct Data {
    members: Vec<Member>,
    /// The members that were there when the vault was first read, and have not been seen waiting for their volumes.
    inherited: BTreeSet<LeaseId>,
    holdings: Option<Holdings>,
    /// Whether the roles in the holdings were corrected, so that the vault has others.
    is_record_outdated: bool,
    /// When the vault is read next, which comes before any step; `None` for at once.
    read_at: Option<Instant>,
    vault_failure: Option<String>,
    task: Option<Task>,
    setback: Option<Setback>,
    stop: Option<Stop>,
    /// When the last snapshot of this controller's run ended.
    snapshot_ended_at: Timestamp,
    /// The time of the handovers to the replica that is starting.
    handover_time: Duration,
    handovers: Option<Handovers>,
    parting_snapshot: Option<PartingSnapshot>,
    /// Why the last handover has failed. It outlasts the setback, which the next snapshot ends.
    handover_failure: Option<String>,
    update_snapshot: UpdateSnapshot,
    /// Whether no snapshot begins, because containers are being replaced.
    are_snapshots_postponed: bool,
    /// The former primary whose successor has taken over with all its data in this run.
    saved_primary: Option<LeaseId>,
}

/// The snapshot before an update in place that replaces a container with a volume.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum UpdateSnapshot {
    #[default]
    Needless,
    WantedSince(Instant),
    Stored,
}

/// The snapshot that the last handover has taken.
#[derive(Debug, Clone, Copy)]
struct PartingSnapshot {
    number: u32,
    /// Whether the primary has served until its stop.
    was_serving: bool,
}

/// The handovers to one replica, whether or not they have succeeded.
#[derive(Debug, Clone, Copy)]
struct Handovers {
    successor: LeaseId,
    count: u32,
    last_ended: Instant,
}

/// The job that runs.
#[derive(Debug, Clone, Copy)]
pub(super) struct Task {
    /// The step that the job takes; `None` if it only reads the vault.
    pub(super) step: Option<Step>,
    began: Instant,
}

/// A step that has failed.
struct Setback {
    step: Step,
    message: String,
    retries: Retries,
    failed_at: Instant,
    /// The delay that the number of failures asks for.
    backoff: Duration,
    attempt_time: Duration,
}

/// A stop of the primary, from the drain of its requests until it serves again.
#[derive(Debug, Clone, Copy)]
struct Stop {
    primary: LeaseId,
    /// Whether the primary served before the stop. One that was down already has no excuse.
    was_serving: bool,
    began: Instant,
    /// When the step that stopped the primary has ended.
    ended: Option<Instant>,
}

impl Setback {
    /// The time until the next attempt. A large snapshot that keeps failing near its end would otherwise keep the
    /// primary stopped, and store a billed copy every hour. A handover is urgent, and has few attempts.
    fn pause(&self, interval: Duration) -> Duration {
        if !matches!(self.step, Step::Snapshot(_)) {
            return self.backoff;
        }
        let by_attempt = interval.min(self.attempt_time * PAUSE_PER_ATTEMPT_TIME);
        self.backoff.max(by_attempt)
    }
}

impl Data {
    pub(super) fn observe(&mut self, members: Vec<Member>, start_timeout: Duration) {
        self.members = members;
        self.adopt_unrecorded_primary();
        // The primary needs time to start again after the step, so the stop lasts until it serves. One that has not
        // started within the timeout loses its excuse, so that the rules can replace it.
        if let Some(Stop { primary, ended: Some(ended), .. }) = self.stop {
            let is_restarting =
                self.primary() == Some(primary) && self.activity_of(primary) == Some(Activity::NotServing);
            self.stop.take_if(|_| !is_restarting || ended.elapsed() > start_timeout);
        }
        if self.members.iter().all(|member| Some(member.id) == self.primary()) {
            self.handover_time = Duration::ZERO;
        }
    }

    /// The job that has to start now. `in_flight` is the number of requests at the replicas.
    pub(super) fn begin_task(&mut self, settings: &Snapshots, in_flight: usize) -> Option<Task> {
        if self.task.is_some() {
            return None;
        }
        // A drain lasts for several calls. Each call ends it and begins it again with its first time if the step is
        // still due, so requests pass again as soon as it is not.
        let draining_since = self.stop.filter(|stop| stop.ended.is_none()).map(|stop| stop.began);
        let is_excused = self.primary().is_some_and(|primary| self.is_excused(primary));
        self.cancel_drain();
        let now = Instant::now();
        let step =
            if self.read_at.is_none_or(|at| at <= now) { None } else { Some(self.next_step(settings)?) };
        if let Some(primary) = step.and_then(|step| stopped_by(step, settings)) {
            let was_serving = is_excused || self.activity_of(primary) == Some(Activity::Serving);
            self.stop =
                Some(Stop { primary, was_serving, began: draining_since.unwrap_or(now), ended: None });
            // A count of requests tells something only if it was taken after the gateway had stopped sending more.
            if draining_since.is_none_or(|since| in_flight > 0 && since.elapsed() < DRAIN) {
                return None;
            }
        }
        self.task = Some(Task { step, began: now });
        self.task
    }

    /// Lets requests pass again, if a stop has not begun yet.
    pub(super) fn cancel_drain(&mut self) {
        self.stop.take_if(|stop| stop.ended.is_none() && self.task.is_none());
    }

    /// Whether the job waits for a replica that is lost, and so holds up the next step.
    pub(super) fn is_task_in_vain(&self) -> bool {
        let Some(Step::Snapshot(id) | Step::HandOver(_, id)) = self.running_step() else { return false };
        let is_lost = |member: &Member| member.is_given_up && member.activity == Activity::Unreachable;
        self.members.iter().find(|member| member.id == id).is_none_or(is_lost)
    }

    pub(super) fn end_task(&mut self, outcome: DataOutcome) {
        let now = Instant::now();
        self.handover_time = self.handover_time();
        let Some(task) = self.task.take() else { return };
        if let Some(holdings) = outcome.holdings {
            let has_recorded = matches!(task.step, Some(Step::Record(_))) && outcome.failure.is_none();
            self.take_holdings(holdings, has_recorded);
        }
        if let Some(stop) = &mut self.stop {
            stop.ended.get_or_insert(now);
        }
        if let Some(number) = outcome.parting_snapshot {
            self.parting_snapshot =
                Some(PartingSnapshot { number, was_serving: self.has_stopped_serving_primary() });
        }
        if let Some(Step::HandOver(_, successor)) = task.step {
            let count = self.handovers_to(successor).map_or(1, |earlier| earlier.count + 1);
            self.handovers = Some(Handovers { successor, count, last_ended: now });
            self.handover_failure = outcome.failure.as_ref().map(|failure| failure.message.clone());
        }
        match (task.step, outcome.failure) {
            (None, failure) => {
                self.read_at = Some(now + if failure.is_some() { READ_RETRY_PAUSE } else { READ_PAUSE });
                super::note(&mut self.vault_failure, failure.map_or(Ok(()), Err));
            }
            (Some(step), Some(failure)) => self.note_setback(step, failure.message, task.began.elapsed()),
            (Some(step), None) => {
                self.setback = None;
                if matches!(step, Step::Snapshot(_)) {
                    self.snapshot_ended_at = Timestamp::now();
                    // A snapshot that began before the update was wanted may lack the latest writes, so it does not
                    // count.
                    if matches!(self.update_snapshot, UpdateSnapshot::WantedSince(since) if since <= task.began)
                    {
                        self.update_snapshot = UpdateSnapshot::Stored;
                    }
                }
            }
        }
    }

    /// The snapshot of an earlier handover that the running one may replace. A primary may be down because its files
    /// are damaged, so a copy of those never replaces one from a time when it served.
    pub(super) fn replaceable_snapshot(&self) -> Option<u32> {
        let earlier = self.parting_snapshot?;
        let is_replaceable = !earlier.was_serving || self.has_stopped_serving_primary();
        is_replaceable.then_some(earlier.number)
    }

    /// Says whether the update that is next needs a snapshot.
    pub(super) fn want_snapshot_for_update(&mut self, is_wanted: bool) {
        self.update_snapshot = match self.update_snapshot {
            _ if !is_wanted => UpdateSnapshot::Needless,
            UpdateSnapshot::Needless => UpdateSnapshot::WantedSince(Instant::now()),
            progress => progress,
        };
    }

    pub(super) fn postpone_snapshots(&mut self, is_postponed: bool) {
        self.are_snapshots_postponed = is_postponed;
    }

    /// Whether this replica is the primary, nothing reads or stops it, and it has the snapshot that its update needs.
    pub(super) fn is_ready_for_update(&self, id: LeaseId) -> bool {
        let is_left_alone = self.running_step().is_none() && self.open_replica() == Some(id);
        is_left_alone && !self.is_snapshot_awaited()
    }

    pub(super) fn is_handing_over(&self) -> bool {
        let has_successor = self.roles().is_some_and(|roles| roles.successor.is_some());
        has_successor || matches!(self.running_step(), Some(Step::HandOver(..)))
    }

    fn is_snapshot_awaited(&self) -> bool {
        matches!(self.update_snapshot, UpdateSnapshot::WantedSince(_))
    }

    /// Ends the pause after a failure, since the owner may have mended its cause.
    pub(super) fn retry_now(&mut self) {
        self.setback = None;
        self.read_at = None;
    }

    /// The only replica that may get requests.
    pub(super) fn open_replica(&self) -> Option<LeaseId> {
        if self.stop.is_some() || matches!(self.running_step(), Some(Step::HandOver(..))) {
            return None;
        }
        match (self.roles(), self.members.as_slice()) {
            (Some(roles), members) => roles.open_replica(members),
            // An outage of the vault or the chain must not keep a restarted controller from serving.
            (None, [only]) => Some(only.id),
            (None, _) => None,
        }
    }

    /// Corrects the health of the replicas that the rules are told. The rules must neither replace a primary for its
    /// stop, nor count on a replica that gets no requests.
    pub(super) fn correct_health(&self, replica: &mut rules::Replica) {
        let Phase::Running(lease) = &mut replica.phase else { return };
        if self.is_excused(replica.id) {
            lease.health = Health::Serving;
        } else if self.waits_in_vain(replica.id) {
            // The rules then give it up, and do not blame the version.
            lease.health = Health::Unreachable;
        } else if lease.health == Health::Serving
            && self.roles().is_some_and(|roles| roles.primary != Some(replica.id))
        {
            lease.health = Health::NotServing(Problem::NoAnswer);
        }
    }

    /// Holds back the decided actions that would lose data. A close deletes volumes, so the primary is closed only
    /// after another replica has taken its place.
    pub(super) fn correct_actions(&self, actions: &mut Vec<Action>, is_ordering: bool) {
        // While a step changes the roles, the known ones may be outdated. Without roles, no replica is closed below,
        // except when the service has ended.
        let is_changing = matches!(self.running_step(), Some(Step::HandOver(..) | Step::Record(_)));
        let roles = self.roles().filter(|_| !is_changing);
        // Until a silent provider answers, it is not known which replica has the data.
        let is_primary_in_doubt = self.unrecorded_primary().is_some();
        actions.retain(|action| match *action {
            Action::Close { reason: CloseReason::Ended, .. }
            | Action::Extend { .. }
            | Action::Update { .. }
            | Action::SendManifest { .. }
            | Action::Order { .. } => true,
            Action::Close { .. } if is_primary_in_doubt => false,
            Action::Close { replica, .. } => roles.is_some_and(|roles| roles.primary != Some(replica)),
        });
        if let Some(roles) = roles.filter(|_| is_ordering && !is_primary_in_doubt) {
            let strays = self.members.iter().filter(|member| roles.is_stray(member, self.saved_lease()));
            actions.extend(
                strays.map(|stray| Action::Close { replica: stray.id, reason: CloseReason::Surplus }),
            );
        }
    }

    /// Whether a replica that is closed has volumes that nobody needs. Its provider keeps any others for a day.
    pub(super) fn has_dispensable_volumes(&self, id: LeaseId) -> bool {
        let was_never_primary = self.primary().is_some_and(|primary| id > primary);
        was_never_primary || self.saved_primary == Some(id)
    }

    /// The replicas that wait for the volumes of a primary that serves.
    pub(super) fn awaited_handovers(&self) -> Vec<LeaseId> {
        let serves = |id: LeaseId| self.is_excused(id) || self.activity_of(id) == Some(Activity::Serving);
        if !self.primary().is_some_and(serves) {
            return Vec::new();
        }
        let waiting = self.members.iter().filter(|member| member.activity == Activity::AwaitingRestore);
        waiting.map(|member| member.id).collect()
    }

    /// Why new replicas get no data.
    pub(super) fn handover_obstacle(&self) -> Option<String> {
        self.vault_failure.clone().or_else(|| self.handover_failure.clone())
    }

    /// The time that does not count against the start of a new replica.
    pub(super) fn handover_time(&self) -> Duration {
        let running =
            self.task.filter(|task| matches!(task.step, Some(Step::HandOver(..) | Step::Snapshot(_))));
        self.handover_time + running.map_or(Duration::ZERO, |task| task.began.elapsed())
    }

    /// Whether a replica stands still only because the controller has asked for that.
    pub(super) fn is_excused(&self, id: LeaseId) -> bool {
        let is_stopped = self.stop.is_some_and(|stop| stop.primary == id && stop.was_serving);
        is_stopped && self.activity_of(id) == Some(Activity::NotServing)
    }

    pub(super) fn status(&self, service: &str, settings: &Snapshots) -> SnapshotStatus {
        let latest = self.holdings.as_ref().and_then(|holdings| holdings.latest.as_ref());
        let activity = match self.running_step() {
            Some(Step::Snapshot(primary)) => Some(format!("taking one of lease {primary}")),
            Some(Step::HandOver(_, successor)) => Some(format!("moving the data to lease {successor}")),
            _ if self.holdings.is_none() => Some("reading the vault".to_owned()),
            _ => self.stop.map(|stop| format!("requests wait for lease {}", stop.primary)),
        };
        SnapshotStatus {
            vault: vault::name(service),
            every_secs: settings.interval.as_secs(),
            latest: latest.map(|latest| latest.name().to_string()),
            taken_at: latest.map(|latest| latest.taken_at),
            primary: self.primary().map(|id| id.0),
            activity,
            failure: self.failure(),
        }
    }

    pub(super) fn findings(&self, description: &Description, settings: &Snapshots) -> Vec<Finding> {
        let name = &description.name;
        let warning = |topic, text: String| health::warning(name, topic, text, health::where_to_look(name));
        let mut findings = Vec::from_iter(self.failure().map(|failure| warning(SNAPSHOT_FAILED, failure)));
        let Some(holdings) = &self.holdings else { return findings };
        findings.extend(holdings.stored.losses.finding(name, description.acknowledged_loss));
        if let Some(alarm) = &holdings.alarm {
            let text = format!("Holders may delete its snapshots, since {}", alarm.cause);
            let finding = health::warning(name, "vault_unpaid", text, capitalised(&alarm.remedy));
            findings.push(finding.with_deadline(alarm.deletes_at, unix_now()));
        }
        let overdue_after = 2 * settings.interval + OVERDUE_MARGIN;
        if self.primary().is_some() && self.unsaved_time() > overdue_after {
            let text =
                format!("No snapshot was stored for more than {}", format_span(overdue_after.as_secs()));
            findings.push(warning("snapshot_overdue", text));
        }
        if let Some(latest) = &holdings.latest
            && let Ok(declared) = declared_volumes(&description.workload.manifest.lease.services)
            && let Err(misfit) = latest.require_fit(&declared)
        {
            let remedy = format!("Give the volumes enough room, and run `iono service up {name} FILE`");
            let text = format!("No replacement could start: {misfit}");
            findings.push(health::warning(name, "snapshot_misfit", text, remedy));
        }
        findings.extend(self.silent_primary(name));
        findings
    }

    /// The warning about a primary whose provider does not answer. Tells the owner before writes are lost, since a
    /// longer `--abandon` may still save them.
    fn silent_primary(&self, service: &str) -> Option<Finding> {
        let primary = self.primary().filter(|id| self.activity_of(*id) == Some(Activity::Unreachable))?;
        let (outlook, remedy) = match &self.holdings.as_ref()?.latest {
            Some(latest) => (
                format!(
                    "After the time of --abandon, a replacement starts from the snapshot {}",
                    latest.name()
                ),
                format!("`iono service up {service} --abandon TIME` waits longer"),
            ),
            None => (
                "There is no snapshot yet, so a replacement starts empty when that lease ends".to_owned(),
                format!("Wait for the provider, or give the data up with `iono close {primary}`"),
            ),
        };
        let text = format!("Lease {primary} has the data, and its provider is silent. {outlook}");
        Some(health::warning(service, "primary_silent", text, remedy))
    }

    /// Takes what a job has read from the vault. `has_recorded` says that the controller has just chosen these roles
    /// itself.
    fn take_holdings(&mut self, mut holdings: Holdings, has_recorded: bool) {
        let recorded = holdings.stored.roles;
        let open_primary = self.primary().filter(|primary| self.activity_of(*primary).is_some());
        if !has_recorded && let Some(known) = open_primary {
            holdings.stored.roles = recorded.with_known_primary(known);
        }
        if has_recorded && let Some(before) = self.roles() {
            self.saved_primary = before.saved_by(recorded).or(self.saved_primary);
        }
        self.is_record_outdated = holdings.stored.roles != recorded;
        if self.holdings.is_none() {
            self.inherited = self.members.iter().map(|member| member.id).collect();
        }
        self.holdings = Some(holdings);
        self.adopt_unrecorded_primary();
    }

    /// Adopts a primary that the vault's record does not name. The record may have been removed, or restored to an
    /// earlier time, while no controller ran.
    fn adopt_unrecorded_primary(&mut self) {
        for waiting in self.members.iter().filter(|member| member.activity == Activity::AwaitingRestore) {
            self.inherited.remove(&waiting.id);
        }
        let Some(Member { id, has_run: true, .. }) = self.unrecorded_primary() else { return };
        let Some(holdings) = &mut self.holdings else { return };
        tracing::warn!(
            lease = id.0,
            "the vault's record lacks the replica that has the data, and is corrected"
        );
        holdings.stored.roles = holdings.stored.roles.with_known_primary(id);
        self.is_record_outdated = true;
    }

    fn unrecorded_primary(&self) -> Option<Member> {
        self.roles()?.unrecorded_primary(&self.members, &self.inherited, self.saved_lease()).copied()
    }

    fn failure(&self) -> Option<String> {
        let of_vault = self.vault_failure.as_ref().map(|why| format!("The vault cannot be used: {why}"));
        of_vault.or_else(|| self.setback.as_ref().map(|setback| setback.message.clone()))
    }

    fn next_step(&self, settings: &Snapshots) -> Option<Step> {
        let roles = self.roles().filter(|_| self.vault_failure.is_none())?;
        let is_scheduled = self.unsaved_time() >= self.time_between_snapshots(settings);
        let is_snapshot_due = (is_scheduled || self.is_snapshot_awaited()) && !self.are_snapshots_postponed;
        // A corrected record is stored before any other step, since a later controller would go by the vault's.
        let step = if self.is_record_outdated {
            Step::Record(roles)
        } else {
            roles.next_step(&self.members, self.saved_lease(), is_snapshot_due)?
        };
        // A replica whose provider has not answered yet may have newer data than the vault.
        if matches!(step, Step::HandOver(..)) && self.unrecorded_primary().is_some() {
            return None;
        }
        if let Step::HandOver(_, successor) = step
            && let Some(earlier) = self.handovers_to(successor)
            && (earlier.count >= MAX_HANDOVERS || earlier.last_ended.elapsed() < HANDOVER_PAUSE)
        {
            return None;
        }
        let is_paused = |setback: &Setback| {
            setback.step == step && setback.failed_at.elapsed() < setback.pause(settings.interval)
        };
        (!self.setback.as_ref().is_some_and(is_paused)).then_some(step)
    }

    fn time_between_snapshots(&self, settings: &Snapshots) -> Duration {
        match self.saved_lease() {
            Some(_) => settings.interval,
            None => settings.interval.min(FIRST_SNAPSHOT_DELAY),
        }
    }

    /// The time since the vault last had all of the primary's data.
    fn unsaved_time(&self) -> Duration {
        let Some(Holdings { stored, latest, .. }) = &self.holdings else { return Duration::ZERO };
        let now = Timestamp::now();
        let taken_at =
            latest.as_ref().map_or(Timestamp::EPOCH, |latest| Timestamp::from_secs(latest.taken_at));
        let times = [stored.written_at, taken_at, self.snapshot_ended_at];
        // A clock that was ahead must not put snapshots off.
        let saved_at = times.into_iter().filter(|time| *time <= now).max().unwrap_or(Timestamp::EPOCH);
        now.saturating_duration_since(saved_at)
    }

    fn note_setback(&mut self, step: Step, why: String, attempt_time: Duration) {
        let message = match step {
            Step::Snapshot(primary) => format!("The snapshot of lease {primary} has failed: {why}"),
            Step::HandOver(_, successor) => format!("The data cannot be moved to lease {successor}: {why}"),
            Step::Record(_) => format!("The vault has not recorded which replica has the data: {why}"),
        };
        tracing::warn!("{message}");
        metrics::counter!("iono_service_snapshot_failures_total").increment(1);
        let earlier = self.setback.take().filter(|setback| setback.step == step);
        let mut retries = earlier.map_or_else(|| STEP_RETRY.start(), |setback| setback.retries);
        let backoff = retries.next_delay().unwrap_or_default();
        self.setback =
            Some(Setback { step, message, retries, failed_at: Instant::now(), backoff, attempt_time });
        // No visitor waits for another attempt while the vault is at fault.
        self.read_at = None;
    }

    fn has_stopped_serving_primary(&self) -> bool {
        self.stop.is_some_and(|stop| stop.was_serving)
    }

    fn handovers_to(&self, id: LeaseId) -> Option<Handovers> {
        self.handovers.filter(|handovers| handovers.successor == id)
    }

    pub(super) fn waits_in_vain(&self, id: LeaseId) -> bool {
        let has_had_all = self.handovers_to(id).is_some_and(|earlier| earlier.count >= MAX_HANDOVERS);
        has_had_all && self.activity_of(id) == Some(Activity::AwaitingRestore)
    }

    /// The lease of the latest snapshot.
    fn saved_lease(&self) -> Option<LeaseId> {
        Some(LeaseId(self.holdings.as_ref()?.latest.as_ref()?.lease))
    }

    fn running_step(&self) -> Option<Step> {
        self.task?.step
    }

    fn roles(&self) -> Option<Roles> {
        self.holdings.as_ref().map(|holdings| holdings.stored.roles)
    }

    pub(super) fn primary(&self) -> Option<LeaseId> {
        self.roles()?.primary
    }

    fn activity_of(&self, id: LeaseId) -> Option<Activity> {
        self.members.iter().find(|member| member.id == id).map(|member| member.activity)
    }
}

/// The replica that a step stops.
fn stopped_by(step: Step, settings: &Snapshots) -> Option<LeaseId> {
    match step {
        Step::Snapshot(primary) if settings.hook.is_none() => Some(primary),
        Step::HandOver(LastSnapshot::Required(primary) | LastSnapshot::Tried(primary), _) => Some(primary),
        _ => None,
    }
}
