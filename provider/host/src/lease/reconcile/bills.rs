//! Keeps the bill of each lease right: counts its downtime, and pauses, resumes or closes it. This runs beside the
//! lease's other steps, since a start may hang for long, and a repair must not wait for a transaction.
//!
//! The decisions are pure functions in the modules `downtime`, `billing`, `refund` and `gathering`. This file gives
//! them their inputs, stores the count, and holds a transaction back while it would rest on outdated facts. The facts
//! of a lease are its state as last read from the chain, and its debt is the downtime that was billed and is not given
//! back yet.
//!
//! Each pass of the reconciler calls `count_downtime` for a lease, and then `plan_refund` and `start_billing`. They share
//! `now`, the lease's state in that pass. A debt is given back by a pause whose start is dated into the past, or by a
//! refund if no pause can reach it. A lease is *cut* when the provider's owner has disconnected it for abuse.

use std::sync::Arc;
use std::time::{Duration, Instant};

use iono_lease_api::SaltedManifest;
use iono_primitives::{LeaseId, LeaseState};
use iono_runtime::{EventKind, ObservedLease};
use iono_time::Timestamp;
use tracing::Instrument as _;

use super::Reconciler;
use super::progress::PassTime;
use crate::engine_clock;
use crate::faults::Subject;
use crate::lease::abuse::AbuseRecord;
use crate::lease::abuse::billing::CutLease;
use crate::lease::downtime::EndingPause;
use crate::lease::failures::shows_broken_machine;
use crate::lease::gathering::{GatheringTerms, gather};
use crate::lease::next::{LeaseSnapshot, Timeouts};
use crate::lease::workload::WorkloadState;
use crate::lease::{actions, billing, downtime, refund};
use crate::market::lease::{Downtime, Lease, LeaseFacts};
use crate::transactor::LeaseAction;

/// The time after which a count is stored although only its time has changed.
const STORE_INTERVAL: Duration = Duration::from_secs(10);

impl Reconciler {
    /// The time limits by the owner's settings and the market's rules.
    pub(super) fn timeouts(&self) -> Timeouts {
        let max_pause_seconds = self.close_rules.get().map(|rules| rules.max_pause_seconds);
        Timeouts::new(&self.node.config().leases, max_pause_seconds)
    }

    /// Reads the market's rules for closing, once a lease needs them. They never change.
    pub(super) async fn read_close_rules(&self) {
        let needs_rules = |lease: &Lease| {
            lease.abuse.is_cut() || !lease.downtime.doubtful.is_zero() || lease.downtime.has_debt()
        };
        if self.close_rules.get().is_some() || !self.open_leases().iter().any(needs_rules) {
            return;
        }
        match self.node.reader.close_rules().await {
            Ok(rules) => _ = self.close_rules.set(rules),
            Err(error) => tracing::warn!(%error, "the market's longest pause cannot be read; trying again"),
        }
    }

    /// Adds the time since the last pass to the lease's count, in `now` and in the market state.
    pub(super) fn count_downtime(
        &self,
        lease: &Lease,
        now: &mut LeaseSnapshot,
        manifest: Option<&SaltedManifest>,
        observed: Option<&ObservedLease>,
    ) {
        let timeouts = self.timeouts();
        let this_pass =
            PassTime { host: now.host_now, machine: engine_clock::now(), monotonic: Instant::now() };
        let last_pass = self.progress().entry(lease.id).or_default().counted_at.replace(this_pass);
        let is_first_pass = last_pass.is_none();
        if is_first_pass {
            self.count_daemon_absence(lease.id, now, manifest, observed, timeouts);
        }

        // The time since the last pass has two parts: the machine was suspended, or it was awake.
        let last_pass = last_pass.unwrap_or(this_pass);
        let passed = now.host_now.saturating_duration_since(last_pass.host);
        // When a devnet's clock is moved, the machine has not slept, and the time is billed.
        let passed_on_machine = this_pass.machine.saturating_duration_since(last_pass.machine);
        let asleep = downtime::time_asleep(passed_on_machine, last_pass.monotonic.elapsed());
        let has_slept = !asleep.is_zero();
        if has_slept {
            now.downtime = downtime::count_sleep(now, asleep);
            self.progress().entry(lease.id).or_default().woke_at = Some(this_pass.monotonic);
        }
        if is_first_pass || has_slept {
            self.progress().entry(lease.id).or_default().watched_since = Some(now.host_now);
        }
        self.count_time_awake(lease.id, now, passed.saturating_sub(asleep), timeouts);
        self.store_count_if_due(lease, now);
    }

    /// Counts the time before this process began, in which no daemon ran. The count continues from the database, or
    /// from its copy in a file if that is newer.
    fn count_daemon_absence(
        &self,
        lease: LeaseId,
        now: &mut LeaseSnapshot,
        manifest: Option<&SaltedManifest>,
        observed: Option<&ObservedLease>,
        timeouts: Timeouts,
    ) {
        let copy = self.count_file.found(lease);
        // The copy has only open leases, so a closed lease that is in it was closed while no daemon ran. For any other
        // closed lease, the count may come from an old backup, and the time that was served since would pass for the
        // daemon's absence.
        let was_left_open = now.state != LeaseState::Closed || copy.is_some();
        if !was_left_open {
            return;
        }
        now.downtime = downtime::last_count(now, copy);
        let services = manifest.iter().flat_map(|sent| &sent.manifest().services);
        let needs_router = services.flat_map(|service| &service.expose).any(|port| port.global);
        now.downtime = downtime::count_absence(now, observed, needs_router, timeouts);
    }

    /// Counts the time in which this process has watched the lease. After a resume was sent, the chain may bill again
    /// before the lease's facts show it, so `ending_pause` counts until they do.
    fn count_time_awake(&self, lease: LeaseId, now: &mut LeaseSnapshot, awake: Duration, timeouts: Timeouts) {
        let ending_pause = self.progress().entry(lease).or_default().ending_pause;
        now.downtime = match ending_pause {
            Some(pause) => pause.count(now, awake, timeouts),
            None => downtime::count(now, awake, timeouts),
        };
        self.progress().entry(lease).or_default().ending_pause.take_if(|pause| pause.has_ended(now));
    }

    /// Puts the count into the market state, unless only its time has changed and the stored one is recent.
    fn store_count_if_due(&self, lease: &Lease, now: &LeaseSnapshot) {
        let stored = lease.downtime;
        let has_changed = stored != Downtime { counted_at: stored.counted_at, ..now.downtime };
        let stored_at = stored.counted_at().unwrap_or(Timestamp::EPOCH);
        if has_changed || now.host_now.abs_diff(stored_at) >= STORE_INTERVAL {
            self.node.market().change_lease(lease.id, |lease| lease.downtime = now.downtime);
        }
    }

    /// Turns a debt that no pause can give back into a refund, in `now` and in the market state.
    pub(super) fn plan_refund(&self, lease: &Lease, now: &mut LeaseSnapshot) {
        let Some(rules) = self.close_rules.get() else { return };
        // A pause that is on its way gives back the same debt, so no refund is planned beside it.
        if !now.downtime.has_debt() || self.is_changing(lease) {
            return;
        }
        // A light node sends no refunds. Its gateway pauses its leases while it is absent, so a refund could give back
        // the same time again.
        if rules.has_refunds && !self.node.is_light_node() {
            self.gather_downtime(lease, now, rules.holdback);
            let watched_since = self.progress().get(&lease.id).and_then(|progress| progress.watched_since);
            now.downtime = refund::plan(now, watched_since.unwrap_or(now.host_now), self.timeouts());
        } else if now.state == LeaseState::Closed {
            now.downtime = now.downtime.without_debt();
        }
        if now.downtime.refund != lease.downtime.refund || now.state == LeaseState::Closed {
            self.node.market().change_lease(lease.id, |lease| lease.downtime = now.downtime);
        }
    }

    /// Lets the debt of announced maintenance wait while it is worth less than the gas of a pause, or makes it due, in
    /// `now` and in the market state. `holdback` is the last part of a lease, which cannot be settled and so can still
    /// be refunded.
    fn gather_downtime(&self, lease: &Lease, now: &mut LeaseSnapshot, holdback: Duration) {
        let Some(facts) = &lease.facts else { return };
        let debt = now.downtime.owed() + now.downtime.gathered;
        let terms = GatheringTerms {
            is_maintenance: self.node.view().is_in_maintenance(now.host_now),
            is_below_gas: self.node.is_below_gas_of_pause(&facts.words, debt),
            holdback,
        };
        let downtime = gather(now, terms, self.timeouts());
        if downtime != now.downtime {
            now.downtime = downtime;
            self.node.market().change_lease(lease.id, |lease| lease.downtime = downtime);
        }
    }

    /// Whether a pause may be on its way that the lease's facts do not show yet.
    fn is_changing(&self, lease: &Lease) -> bool {
        let is_sending = self.progress().get(&lease.id).is_some_and(|progress| progress.billing.busy);
        let is_outdated = |known: &Lease| known.sent_in.is_some() || known.facts != lease.facts;
        is_sending || self.node.market().leases().get(&lease.id).is_none_or(is_outdated)
    }

    /// Remembers that the present manifest works here. A workload can also recover without a step.
    pub(super) fn note_ready(&self, lease: &Lease, facts: &LeaseFacts, now: &LeaseSnapshot) {
        // A lease whose downtime was never counted comes from an earlier release or from lost records, so nothing says
        // which manifest has worked. The present one is assumed to have, since the lease must not be given up for a
        // fault of the machine.
        let has_lost_records = now.start > Timestamp::EPOCH && now.records_since > now.start;
        let may_have_worked = now.has_run || has_lost_records;
        if lease.downtime.counted_at().is_none() && may_have_worked {
            self.node
                .market()
                .change_lease(lease.id, |lease| lease.working_manifest = Some(facts.manifest_hash));
        }
        let is_news = lease.failure.is_some() || lease.working_manifest != Some(facts.manifest_hash);
        if is_news && now.workload == Some(WorkloadState::Ready) {
            self.node.market().change_lease(lease.id, |lease| {
                lease.failure = None;
                lease.working_manifest = Some(facts.manifest_hash);
            });
        }
    }

    /// Remembers whether the lease shows that this machine is broken.
    pub(super) fn note_breakage(&self, lease: &Lease, now: &LeaseSnapshot) {
        let failure = lease.failure.as_ref().filter(|_| shows_broken_machine(now));
        // The reason for not bidding is public, and an error about one service may quote its command.
        let failure = failure.filter(|failure| failure.subject.is_none());
        self.progress().entry(lease.id).or_default().breakage =
            failure.map(|failure| failure.message.clone());
    }

    /// Reports what the leases say about the host: whether it is broken, and the time that tenants are owed.
    pub(super) fn report_leases(&self) {
        let leases = self.open_leases();
        let breakage = leases.iter().find_map(|lease| self.progress().get(&lease.id)?.breakage.clone());
        // A cluster has other machines for new leases.
        let is_cluster = self.node.view().machines.is_some();
        self.node.faults.set(Subject::Workloads, breakage.filter(|_| !is_cluster));
        let owed: Duration = leases.iter().map(|lease| lease.downtime.unrefunded()).sum();
        metrics::gauge!("iono_host_owed_seconds").set(owed.as_secs_f64());
        let gathered: Duration = leases.iter().map(|lease| lease.downtime.gathered).sum();
        metrics::gauge!("iono_host_gathered_seconds").set(gathered.as_secs_f64());
    }

    /// Sends the change that the lease's billing needs in a task, unless one is under way.
    pub(super) fn start_billing(self: &Arc<Self>, lease: &Lease, facts: &LeaseFacts, now: &LeaseSnapshot) {
        let Some(action) = self.next_billing_action(lease, facts, now) else { return };
        let is_pause = matches!(action, LeaseAction::Pause { .. });
        if is_pause && !self.prepare_pause(lease.id, now) {
            return;
        }
        // `sent_in` is the block of this host's last change of the lease, until the facts include that change.
        if lease.sent_in.is_some() || !self.progress().entry(lease.id).or_default().billing.try_begin() {
            return;
        }
        if action == LeaseAction::Resume {
            let pause = EndingPause { since: now.paused_since, unbilled: now.unbilled };
            self.progress().entry(lease.id).or_default().ending_pause = Some(pause);
        }
        let change = Arc::clone(self).change_billing(lease.id, facts.clone(), action);
        self.tasks.spawn(change.in_current_span());
    }

    /// Records the debt that a pause is for. Returns false if the pause has to wait for a later pass.
    fn prepare_pause(&self, lease: LeaseId, now: &LeaseSnapshot) -> bool {
        // On a fast chain the follower skips blocks while it is idle. A pause that is dated from an old block would
        // reach back too far, so the follower is woken first.
        if self.node.is_behind_after_rest(now.chain_now) {
            self.node.head_needed.notify_waiters();
            return false;
        }
        if !self.can_date_pause(lease, now) {
            return false;
        }
        // The debt can be longer than what was counted, and one pause may not cover it. A later pass computes the
        // rest from the count alone, so the count gets the whole debt first.
        let owed = billing::debt(now, self.timeouts()).max(now.downtime.owed());
        self.node.market().change_lease(lease, |lease| lease.downtime = lease.downtime.with_owed(owed));

        // A pause for past downtime has to be followed by a resume at once. If the hot key's gas sufficed for the pause
        // alone, a workload that runs would be free from then on. So that pause waits until the key can send again.
        let needs_resume_at_once = !now.downtime.is_down && now.chain_now < now.end;
        !needs_resume_at_once || self.node.view().send_blocker.is_none()
    }

    /// The change on chain that a lease's billing needs. While a lease is cut, its own rule decides on pauses and on
    /// its end. Refunds go by the usual one.
    fn next_billing_action(
        &self,
        lease: &Lease,
        facts: &LeaseFacts,
        now: &LeaseSnapshot,
    ) -> Option<LeaseAction> {
        let LeaseSnapshot { chain_now, host_now, .. } = *now;
        match &lease.abuse.cut {
            Some(cut) if chain_now < now.end && now.downtime.refund.is_none() => {
                let owed = now.downtime.owed();
                let lease = CutLease { words: &facts.words, cut, owed, chain_now, host_now };
                lease.next_action(*self.close_rules.get()?)
            }
            _ => billing::next_action(now, self.timeouts()),
        }
    }

    /// Whether enough is known of the chain to choose the start of a pause.
    fn can_date_pause(&self, lease: LeaseId, now: &LeaseSnapshot) -> bool {
        // Without the market's longest pause, this one might be dated back so far that anybody could close the lease at
        // the cost of the provider's stake. That is not possible after the lease's end.
        let knows_limit = self.close_rules.get().is_some() || now.chain_now >= now.end;
        // A pause is dated back from the newest known block. If that block is from before the machine's sleep, the
        // pause would cover the sleep and as much time again before it. So the chain has to be read after waking.
        let woke_at = self.progress().get(&lease).and_then(|progress| progress.woke_at);
        let view = self.node.view();
        let has_newest_block = view.caught_up && view.head.time() == now.chain_now;
        let has_read_since_waking = woke_at.is_none_or(|at| has_newest_block && view.last_contact > Some(at));
        knows_limit && has_read_since_waking
    }

    /// Sends the change, and tells the tenant if it gives time back.
    async fn change_billing(self: Arc<Self>, lease: LeaseId, facts: LeaseFacts, action: LeaseAction) {
        // The count is stored before anything is sent. Otherwise, after a crash that follows a resume, the stored count
        // would still owe the seconds that the pause has given back.
        self.save().await;
        let sent = actions::send(&self.node, lease, &facts, action).await;
        if sent.is_ok() && matches!(action, LeaseAction::Refund { .. }) {
            self.node.market().change_lease(lease, |lease| lease.downtime.refund = None);
        }
        let gives_back = matches!(action, LeaseAction::Pause { .. } | LeaseAction::Refund { .. });
        // The tenant of a lease that is cut was told the true reason.
        if sent.is_ok() && gives_back && !AbuseRecord::of(&self.node, lease).is_cut() {
            let text = "the provider could not run the workload; that time is not billed";
            self.node.report(lease, EventKind::Failed, text.to_owned());
        }
        let wait = self.progress().entry(lease).or_default().billing.finish(sent.is_ok());
        if let Err(error) = sent {
            tracing::warn!(%lease, ?action, %error, again_in = wait.as_secs(), "billing was not changed");
        }
        self.read_again(lease);
    }
}
