//! Takes the next step of a lease: one at a time, with growing waits after failures.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use iono_lease_api::SaltedManifest;
use iono_primitives::{LeaseId, LeaseState};
use iono_runtime::{ObservedLease, RuntimeError};
use iono_time::{Backoff, Retries, unix_now};

use super::Reconciler;
use crate::lease::actions::{self, StepError};
use crate::lease::next::{Step, Timeouts, next};
use crate::lease::snapshot::{Clocks, ObservedLeases, snapshot};
use crate::lease::{ending, stopping};
use crate::market::lease::{Lease, LeaseFacts, WorkloadFailure};
use crate::transactor::LeaseAction;

/// Longest wait after failures.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(60);
/// Waits after failures in a row; each is twice as long as the one before.
const RETRY: Backoff = Backoff::doubling(Duration::from_secs(2), MAX_RETRY_DELAY);

/// Progress of the steps of one lease.
#[derive(Debug, Default)]
pub(super) struct Progress {
    pub(super) busy: bool,
    /// The next waits; `None` after a success.
    retries: Option<Retries>,
    not_before: Option<Instant>,
    /// Replica addresses that the router has, by service; `None` when they have to be set again.
    routed: Option<HashMap<String, Vec<IpAddr>>>,
    /// For a workload without a lease: the block since which the chain has no such lease.
    pub(super) unknown_since: Option<u64>,
}

/// Forgets the progress of leases that have ended. `needs_steps` says whether a lease is open or has a workload.
pub(super) fn forget_ended(leases: &mut HashMap<LeaseId, Progress>, needs_steps: impl Fn(&LeaseId) -> bool) {
    leases.retain(|lease, progress| progress.busy || needs_steps(lease));
}

impl Reconciler {
    /// Starts the next step of a lease in a task, unless one is running. While the chain is unreachable, only the
    /// workload is repaired, and only until the lease ends by this machine's clock.
    pub(super) async fn start_step(
        self: &Arc<Self>,
        lease: &Lease,
        observed: Option<&ObservedLeases>,
        chain_reachable: bool,
    ) {
        let Some(facts) = lease.facts.clone() else {
            self.drop_missing(lease, observed).await;
            return;
        };
        let manifest = self.node.manifests.get(lease.id).await;
        let mut step = self.decide(lease, &facts, &manifest, observed);
        if !chain_reachable && (step != Step::Apply || unix_now() >= facts.words.end) {
            step = Step::Idle;
        }
        let manifest = manifest.ok().flatten();
        if step == Step::Idle {
            if let (Some(observed), Some(manifest), None) = (observed, &manifest, lease.kept) {
                self.update_replica_addresses(lease.id, observed.get(&lease.id), manifest).await;
            }
            return;
        }
        let sends = matches!(step, Step::OnChain(_) | Step::Complete | Step::Expire { .. });
        if sends && lease.sent_in.is_some() {
            return;
        }
        if self.try_begin(lease.id) {
            let (this, lease) = (Arc::clone(self), lease.clone());
            self.tasks.spawn(async move { this.run_step(lease, facts, manifest, step).await });
        }
    }

    fn decide(
        &self,
        lease: &Lease,
        facts: &LeaseFacts,
        manifest: &Result<Option<Arc<SaltedManifest>>, RuntimeError>,
        observed: Option<&ObservedLeases>,
    ) -> Step {
        let config = self.node.config();
        let timeouts = Timeouts {
            manifest: config.leases.manifest_timeout.0,
            image: config.leases.image_timeout.0,
            pause: config.leases.pause_after.0,
        };
        let clocks = Clocks {
            chain: self.node.view().head.timestamp,
            host: unix_now(),
            records_since: self.node.records_since,
        };
        let manifest = manifest.as_ref().map(Option::as_deref);
        let is_routed = !self.node.router.routes(lease.id).is_empty();
        let now = snapshot(lease, facts, manifest, observed, clocks, &config.leases, is_routed);
        let is_stopping = manifest.is_ok_and(|sent| {
            sent.is_some_and(|sent| ending::is_stopping(&self.node, sent.manifest(), facts))
        });
        let is_removed = lease.removed && lease.kept.is_none();
        match next(&now, timeouts) {
            Step::Idle | Step::Apply if is_stopping && now.workload.is_some() => Step::Stop,
            Step::Idle | Step::Remove
                if lease.removed
                    && ending::is_kept(lease, clocks.host)
                    && now.state == LeaseState::Closed =>
            {
                Step::Idle
            }
            // Removes hosts, ports and the stored manifest as well, even if nothing ever ran.
            Step::Idle if now.state == LeaseState::Closed && !is_removed && now.workload.is_some() => {
                Step::Remove
            }
            step => step,
        }
    }

    /// Marks a lease as busy; returns false when it is busy already or in backoff.
    pub(super) fn try_begin(&self, lease: LeaseId) -> bool {
        let mut leases = self.progress();
        let progress = leases.entry(lease).or_default();
        let waits = progress.not_before.is_some_and(|until| until > Instant::now());
        if progress.busy || waits {
            return false;
        }
        progress.busy = true;
        true
    }

    async fn run_step(
        self: Arc<Self>,
        lease: Lease,
        facts: LeaseFacts,
        manifest: Option<Arc<SaltedManifest>>,
        step: Step,
    ) {
        let (node, id) = (&self.node, lease.id);
        let done = match step {
            Step::Idle => Ok(()),
            Step::OnChain(action) => {
                actions::send(node, id, &facts, action).await.map(drop).map_err(StepError::from)
            }
            Step::Complete => actions::complete(node, id, &facts).await,
            Step::Stop => match manifest {
                Some(sent) => {
                    let stop = stopping::stop_before_end(node, id, sent.manifest(), &facts);
                    self.token.run_until_cancelled(stop).await.unwrap_or(Ok(()))
                }
                None => Ok(()),
            },
            Step::Remove => self.remove(&lease, &facts).await,
            Step::Expire { remove } => {
                let removed = if remove { stopping::end(node, &lease, &facts).await } else { Ok(()) };
                actions::send(node, id, &facts, LeaseAction::Expire)
                    .await
                    .map_err(StepError::from)
                    .and(removed)
            }
            Step::Apply => match manifest {
                Some(manifest) => self.apply(id, &facts, &manifest).await,
                None => Ok(()),
            },
        };
        self.finish_step(id, &step, done).await;
    }

    async fn apply(
        &self,
        lease: LeaseId,
        facts: &LeaseFacts,
        manifest: &SaltedManifest,
    ) -> Result<(), StepError> {
        // A re-org may have brought back a lease that had ended.
        self.node.market().change_lease(lease, |lease| (lease.kept, lease.discards_volumes) = (None, false));
        let done = actions::apply(&self.node, lease, facts, manifest).await;
        let mut market = self.node.market();
        match &done {
            Ok(()) => market.change_lease(lease, |lease| {
                lease.failure = None;
                lease.removed = false;
                lease.last_running = unix_now();
            }),
            Err(StepError::Replaced | StepError::Ending) => {}
            Err(error) => market.change_lease(lease, |lease| {
                let failure = actions::failure(error);
                // A repeated failure of the same kind keeps its start time.
                let since =
                    lease.failure.as_ref().filter(|old| old.kind == failure.kind).map(|old| old.since);
                lease.failure = Some(WorkloadFailure { since: since.unwrap_or(failure.since), ..failure });
                lease.removed = false;
            }),
        }
        done
    }

    async fn remove(&self, lease: &Lease, facts: &LeaseFacts) -> Result<(), StepError> {
        stopping::end(&self.node, lease, facts).await?;
        self.node.market().change_lease(lease.id, |lease| {
            lease.removed = true;
            lease.devices.clear();
            lease.failure = None;
        });
        Ok(())
    }

    pub(super) async fn finish_step(&self, lease: LeaseId, step: &Step, done: Result<(), StepError>) {
        if let Err(error) = self.node.save().await {
            tracing::error!(%lease, %error, "the lease's state cannot be written down yet");
        }
        let mut leases = self.progress();
        let progress = leases.entry(lease).or_default();
        progress.busy = false;
        progress.routed = None;
        match done {
            Ok(()) | Err(StepError::Replaced | StepError::Ending) => {
                progress.retries = None;
                progress.not_before = None;
            }
            Err(error) => {
                let retries = progress.retries.get_or_insert_with(|| RETRY.start());
                let wait = retries.next_delay().unwrap_or(MAX_RETRY_DELAY);
                progress.not_before = Some(Instant::now() + wait);
                tracing::warn!(%lease, ?step, %error, again_in = wait.as_secs(), "a step failed");
            }
        }
        drop(leases);
        // A refused transaction often means that the lease has changed on chain.
        self.node.market().change_lease(lease, |lease| lease.stale = true);
        self.node.leases_changed.notify_one();
    }

    /// Ends the backoff of a lease, for example after a new manifest.
    pub fn retry_now(&self, lease: LeaseId) {
        if let Some(progress) = self.progress().get_mut(&lease) {
            progress.not_before = None;
        }
        self.node.leases_changed.notify_one();
    }

    /// Updates the replica addresses in the router after a restart of this daemon or of a container.
    async fn update_replica_addresses(
        &self,
        lease: LeaseId,
        observed: Option<&ObservedLease>,
        manifest: &SaltedManifest,
    ) {
        let Some(observed) = observed else { return };
        let addresses: HashMap<String, Vec<IpAddr>> =
            observed.services.iter().map(|service| (service.name.clone(), service.addresses())).collect();
        {
            let mut leases = self.progress();
            let progress = leases.entry(lease).or_default();
            if progress.busy || progress.routed.as_ref() == Some(&addresses) {
                return;
            }
            progress.routed = Some(addresses.clone());
        }
        if self.node.router.routes(lease).is_empty()
            && let Err(error) = actions::set_routes(&self.node, lease, manifest).await
        {
            tracing::warn!(%lease, %error, "hosts and ports cannot be set");
            self.progress().entry(lease).or_default().routed = None;
            return;
        }
        for (service, replicas) in addresses {
            self.node.router.replace_replicas(lease, &service, &replicas, Duration::ZERO).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ended_leases_are_forgotten_after_their_last_step() {
        let progress = |busy| Progress { busy, ..Progress::default() };
        let mut leases: HashMap<LeaseId, Progress> =
            [(LeaseId(1), progress(false)), (LeaseId(2), progress(false)), (LeaseId(3), progress(true))]
                .into();
        forget_ended(&mut leases, |lease| *lease == LeaseId(1));
        let mut kept: Vec<u64> = leases.keys().map(|lease| lease.0).collect();
        kept.sort_unstable();
        assert_eq!(kept, [1, 3]);
    }
}
