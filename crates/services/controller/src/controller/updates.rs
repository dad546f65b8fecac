//! Carries out the updates in place that the rules decide, and tells the rules which versions a lease takes.
//!
//! In such an update, the replica of a service with volumes gets a new version in its own lease, so its data does not
//! have to move. The update is first staged: the new manifest and its price are agreed on the chain. Then the manifest
//! is sent to the provider, which replaces the containers. The way back is the update to the fallback, the last version
//! that has worked.

use std::sync::Arc;
use std::time::Duration;

use iono_client::time::format_span;
use iono_client::{ErrorKind, Result};
use iono_primitives::LeaseId;
use iono_service_rules::{self as rules, Action, Decision, Phase, ReplicaState, Trial, Version};

use super::connection::Connection;
use super::replica::Replica;
use super::schedule::{Job, RETRY_PAUSE, count};
use super::{Controller, Outcome, lease_span, note};
use crate::description::order_price;
use crate::in_place;
use crate::workload::{Workload, version_name};

/// After so many failures to agree on a version, the replica is replaced by one at a provider that takes it.
const MAX_REFUSALS: usize = 3;
/// The time in which a provider's answers show that it has got a manifest.
const SEND_PAUSE: Duration = Duration::from_secs(2);

/// The failures to agree on a version for a lease, since the description has last changed.
#[derive(Default)]
pub(super) struct Refusals(Vec<(LeaseId, Version)>);

impl Refusals {
    fn is_final(&self, lease: LeaseId, version: Version) -> bool {
        self.0.iter().filter(|refusal| **refusal == (lease, version)).count() >= MAX_REFUSALS
    }
}

impl Controller {
    /// Tells the rules to which versions a replica can be updated in place.
    pub(super) fn add_possible_updates(&self, observed: &mut rules::Replica) {
        let id = observed.id;
        let (Phase::Running(lease), Some(fallback)) = (&mut observed.phase, self.releases.fallback()) else {
            return;
        };
        let wanted = &self.releases.wanted().workload;
        // The provider was chosen under the earlier conditions. If the owner has changed them, or no longer admits this
        // provider, the data has to move to a new lease.
        let may_stay = wanted.manifest.placement == fallback.workload.manifest.placement
            && wanted.admits(lease.provider.0);
        lease.takes_wanted = may_stay && self.takes(id, wanted);
        lease.takes_fallback = self.takes(id, &fallback.workload);
    }

    /// Whether a replica's lease can get this workload in place: it has the service's data, its volumes stay the same,
    /// and the update has not failed too often.
    fn takes(&self, id: LeaseId, workload: &Workload) -> bool {
        let Some(replica) = self.replicas.get(id) else { return false };
        let has_data = self.data.primary().is_none_or(|primary| primary == id);
        // A controller that has just started must not move the data only because it has not read the manifest yet.
        let keeps_volumes = match replica.agreed_manifest() {
            Some(running) => in_place::has_same_volumes(running, &workload.manifest.lease),
            None => replica.may_find_manifest(),
        };
        has_data && keeps_volumes && !self.refusals.is_final(id, workload.version)
    }

    /// Starts to agree on a version, once the data is ready for that.
    pub(super) fn stage_update(&mut self, connection: &Arc<Connection>, id: LeaseId, version: Version) {
        let Some(replica) = self.replicas.get(id) else { return };
        let (Some(running), Some(rate)) = (replica.agreed_manifest(), replica.rate()) else { return };
        // A rollback does not wait for a snapshot, since the failed version may never serve well enough for one.
        let is_ready = if self.releases.is_way_back(version) {
            !self.data.is_handing_over()
        } else {
            self.data.is_ready_for_update(id)
        };
        if !is_ready || !self.jobs.is_due(Job::Update(id), RETRY_PAUSE) {
            return;
        }
        let _span = lease_span(id).entered();
        tracing::info!(lease = id.0, version = version_name(version), "updating a replica in place");
        count("update");
        if !self.releases.is_way_back(version) {
            // The stop for a snapshot is no failure of the new version.
            self.causes.workload.forget();
        }
        let release = self.releases.of(version);
        let manifest = in_place::manifest_for(&release.workload, running);
        let max_rate = in_place::max_rate(running, manifest.manifest(), rate).min(release.max_rate);
        let price = order_price(connection.key.token().id, max_rate, &self.description.replicas.times);
        let lease = connection.client.lease(id.0);
        self.jobs.start(Job::Update(id), async move {
            Outcome::Staged(
                id,
                version,
                Box::pin(lease.stage_update(&manifest, price.max_rate.as_deref())).await,
            )
        });
    }

    /// Records how the attempt to agree on a version has ended.
    pub(super) fn take_staged_update(&mut self, id: LeaseId, version: Version, staged: Result<()>) {
        // A failure of the RPC or a timeout says nothing about the lease, so it does not count as a refusal.
        if staged.as_ref().is_err_and(|error| !matches!(error.kind, ErrorKind::Rpc | ErrorKind::Timeout)) {
            self.refusals.0.push((id, version));
        }
        if self.refusals.is_final(id, version) {
            tracing::warn!(
                lease = id.0,
                "the lease does not take this version, so its data moves to another"
            );
        }
        note(&mut self.causes.change, staged);
        self.changes += 1;
    }

    /// Sends the agreed manifest to the lease's provider, which then replaces the containers.
    pub(super) fn send_manifest(&mut self, connection: &Arc<Connection>, id: LeaseId) {
        if !self.jobs.is_due(Job::SendManifest(id), SEND_PAUSE) {
            return;
        }
        let _span = lease_span(id).entered();
        tracing::info!(lease = id.0, "replacing the containers that have changed; requests wait");
        let lease = connection.client.lease(id.0);
        self.jobs.start(Job::SendManifest(id), async move {
            Outcome::Delivered(id, lease.send_manifest(None).await.map(drop))
        });
    }

    /// Has a snapshot taken before an update that touches the data, and none while containers are replaced.
    pub(super) fn time_snapshots(&mut self, decision: &Decision) {
        if self.view.is_none() {
            return;
        }
        let pending = pending_update(decision);
        let needs_snapshot = pending.is_some_and(|(id, version)| self.needs_snapshot(id, version));
        self.data.want_snapshot_for_update(needs_snapshot);

        let is_under_way = |(id, replica): (LeaseId, &Replica)| {
            if !is_updating(decision, id) {
                return false;
            }
            let is_agreed = pending.is_none();
            let is_being_staged = self.jobs.is_running(Job::Update(id));
            // The rules learn of a staged update only when the chain and its manifest have been read again.
            let may_be_staged = !self.is_view_current() || replica.has_unread_manifest();
            is_agreed || is_being_staged || may_be_staged
        };
        let is_any_under_way = self.replicas.iter().any(is_under_way);
        self.data.postpone_snapshots(is_any_under_way);
    }

    /// Whether an update lets new code get to the data. A rollback never waits for a snapshot.
    fn needs_snapshot(&self, id: LeaseId, version: Version) -> bool {
        let next = &self.releases.of(version).workload.manifest.lease;
        let running = self.replicas.get(id).and_then(Replica::agreed_manifest);
        !self.releases.is_way_back(version)
            && running.is_some_and(|running| in_place::touches_data(running, next))
    }

    /// Keeps the reason for which a version has just failed for lack of time, since its containers will be gone.
    pub(super) fn explain_late_version(&mut self, decision: &Decision) {
        let was_untried = self.decision.as_ref().is_some_and(|last| last.status.trial == Trial::Untried);
        if !was_untried || decision.status.trial != Trial::Rejected || self.causes.workload.reason.is_some() {
            return;
        }
        let wanted = Some(self.releases.wanted().workload.version);
        let failed = self.replicas.iter().find(|(_, replica)| replica.version() == wanted);
        let detail = failed.and_then(|(_, replica)| replica.problem());
        let time = format_span(self.description.replicas.times.update().as_secs());
        self.causes.workload.reason = Some(format!(
            "it has not served within {time}, which a longer --grace extends{}",
            detail.map(|detail| format!(": {detail}")).unwrap_or_default()
        ));
    }

    /// Whether the last decision has called a replica updating.
    pub(super) fn is_updating(&self, id: LeaseId) -> bool {
        self.decision.as_ref().is_some_and(|decision| is_updating(decision, id))
    }

    /// Has the gateway forget its connections to the old containers of a replica, and what their probes have shown.
    pub(super) fn reconnect_after_update(&mut self, id: LeaseId) {
        // Before an update has begun, the report is a late one about the containers that serve.
        let has_begun = self.is_updating(id) && self.decision.as_ref().and_then(pending_update).is_none();
        if has_begun || self.replicas.get(id).is_some_and(Replica::has_outdated_link) {
            tracing::info!(lease = id.0, "the containers of the update have started");
            self.replicas.drop_link(id);
            self.route_requests();
        }
    }
}

/// The update on which the chain has yet to agree.
fn pending_update(decision: &Decision) -> Option<(LeaseId, Version)> {
    decision.actions.iter().find_map(|action| match *action {
        Action::Update { replica, version } => Some((replica, version)),
        _ => None,
    })
}

fn is_updating(decision: &Decision, id: LeaseId) -> bool {
    decision.status.replicas.iter().any(|replica| replica.id == id && replica.state == ReplicaState::Updating)
}
