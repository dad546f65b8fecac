//! The steps at the end of a lease: services get their time to stop, and persistent volumes are kept.

use std::time::Duration;

use futures::future::join_all;
use iono_manifest::LeaseManifest;
use iono_primitives::{LeaseId, LeaseState};
use iono_runtime::EventKind;
use iono_telemetry::fail_point;
use iono_time::Timestamp;

use super::actions::{self, StepError};
use super::ending::{
    has_ended, is_closed_by_tenant, is_kept, now, output_retention, persistent_mib, retention, stop_time,
    volumes_outlast_close, wait_until,
};
use crate::market::lease::{KeptVolumes, Lease, LeaseFacts};
use crate::market::lease_times::LeaseTimes as _;
use crate::node::HostNode;

/// Asks each service that has a grace period to stop ahead of the lease's paid end, and returns at that end. Returns at
/// once when the tenant closes the lease. If the lease is extended, no further stops begin, but those that have begun
/// are awaited, since a service may be saving its data.
///
/// # Errors
/// When the engine fails.
pub async fn stop_before_end(
    node: &HostNode,
    lease: LeaseId,
    manifest: &LeaseManifest,
    facts: &LeaseFacts,
) -> Result<(), StepError> {
    let is_extended = |now: &LeaseFacts| {
        now.words.lease_state() != Some(LeaseState::Closed) && now.words.end != facts.words.end
    };
    let each = manifest.services.iter().filter_map(|service| {
        let time = stop_time(service, facts)?;
        Some(async move {
            tokio::select! {
                biased;
                () = wait_until(node, lease, is_extended) => return Ok(()),
                () = wait_until(node, lease, |facts| now(node) >= time || has_ended(node, facts)) => {}
            }
            let text = format!(
                "the paid time ends: `{}` is asked to stop; `iono extend {lease} 1h` starts it again",
                service.name
            );
            node.runtime.report(lease, EventKind::Stopping, text);
            node.router.replace_replicas(lease, &service.name, &[], Duration::ZERO).await;
            node.runtime.stop(lease, &service.name).await
        })
    });
    let stop_all = async {
        join_all(each).await.into_iter().collect::<Result<(), _>>()?;
        wait_until(node, lease, |facts| has_ended(node, facts) || is_extended(facts)).await;
        Ok(())
    };
    tokio::select! {
        stopped = stop_all => stopped,
        () = wait_until(node, lease, is_closed_by_tenant) => Ok(()),
    }
}

/// Removes the workload of a lease that has ended. Unless its tenant has given up the data by closing it, the services are
/// stopped first, and persistent volumes are kept. Idempotent.
///
/// # Errors
/// [`StepError`]; call it again to remove the rest.
pub async fn end(node: &HostNode, lease: &Lease, facts: &LeaseFacts) -> Result<(), StepError> {
    let id = lease.id;
    if is_kept(lease, Timestamp::now()) {
        return Ok(());
    }

    // Decide whether the tenant may still want the data. If not, `manifest` becomes `None`, and nothing is stopped
    // gracefully or kept.
    let manifest = node.manifests.get(id).await?;
    let is_service = manifest.as_ref().is_some_and(|sent| volumes_outlast_close(sent.manifest()));
    // A replica that never got its volumes has no data.
    let outlast_close = is_service && !lease.awaits_restore;
    let is_deleted_by_close = is_closed_by_tenant(facts) && !outlast_close;
    let is_wanted = !is_deleted_by_close && !lease.discards_volumes && lease.kept.is_none();
    let manifest = manifest.filter(|_| is_wanted);
    if let Some(manifest) = &manifest {
        actions::unroute(node, id).await?;
        let stops = manifest.manifest().services.iter().map(|service| node.runtime.stop(id, &service.name));
        // What does not stop is killed below.
        for error in join_all(stops).await.into_iter().filter_map(Result::err) {
            tracing::warn!(lease = %id, %error, "a service of an ended lease did not stop");
        }
    }

    // Work out for how long the persistent volumes are kept.
    let stopped_at = facts.words.billed_until().min(facts.words.end());
    let ran = stopped_at.saturating_duration_since(facts.start());
    let offered = node.config().leases.keep_volumes.whole();
    let mib = persistent_mib(facts);
    let runs_once = manifest.as_ref().is_some_and(|sent| sent.manifest().runs_once());
    // In these cases the tenant cannot know when to fetch its volumes.
    let is_unforeseen = runs_once || outlast_close || lease.abuse.is_cut();
    let kept_for = if is_unforeseen { output_retention(offered, ran, mib) } else { retention(offered, ran) };

    // Remove the workload, with or without its volumes.
    let kept = if manifest.is_some() && !kept_for.is_zero() && mib > 0 {
        node.ended_leases.save(&*node.runtime, id).await;
        node.runtime.remove_except_volumes(id).await?;
        fail_point("host.remove.kept");
        tracing::info!(lease = %id, seconds = kept_for.as_secs(), mib, "workload removed, its volumes are kept");
        // The retention counts from the present and not from the lease's end, since the tenant could not read the
        // volumes if this daemon was down in between.
        Some(KeptVolumes { until: Timestamp::now() + kept_for, mib, outlast_close })
    } else {
        actions::remove(node, id).await?;
        None
    };
    node.market().change_lease(id, |lease| lease.kept = kept);
    Ok(())
}
