//! Finds out why a StatefulSet makes no replica, and whose fault that is.
//!
//! It sends the replica's claims and its pod as dry runs, which pass through admission like real ones. Events would
//! tell the same, but they may be old, and the cluster drops them when there are many.

use std::fmt::Debug;

use iono_primitives::LeaseId;
use iono_runtime::{RuntimeError, Service, VolumeKind, Workload};
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, PersistentVolumeClaimVolumeSource, Pod, Volume};
use kube::api::{Api, PostParams};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::failures::{cluster_fault, not_ready};
use crate::cluster::Cluster;
use crate::cluster::requests::api_call;
use crate::names::{LEASE_QUOTA, claim_name};
use crate::pod_status::is_terminating;
use crate::snapshot::Controller;

/// Fails if the cluster refuses or does not make the first missing replica of a service with persistent volumes.
pub(super) async fn check(cluster: &Cluster, lease: LeaseId, service: &Service) -> Result<(), RuntimeError> {
    let snapshot = cluster.snapshot(lease);
    let controllers = snapshot.controllers();
    let set = controllers.iter().find(|one| one.kind == "StatefulSet" && one.service() == service.name);
    let Some(set) = set else { return Ok(()) };
    let present = snapshot.replicas(lease, &service.name);
    let missing = (0..service.replicas).find(|index| present.iter().all(|one| one.index != *index));
    let Some(replica) = missing else { return Ok(()) };
    let has_ending_pod = snapshot.pods_of(&service.name).any(|pod| is_terminating(pod));
    let trial = try_replica(cluster, lease, set, replica).await;
    judge_trial(service, trial, has_ending_pod)
}

/// Decides from the dry run of a missing replica whether to go on waiting for it. An old pod that is slow to end holds
/// up its successor, which is no fault of the cluster. If the dry run succeeds and no pod is ending, the cluster should
/// have made the replica.
fn judge_trial(
    service: &Service,
    trial: Result<(), RuntimeError>,
    has_ending_pod: bool,
) -> Result<(), RuntimeError> {
    match trial {
        Ok(()) if !has_ending_pod => {
            Err(cluster_fault(service, "the cluster's controller manager makes no replica"))
        }
        // A webhook that does not answer makes the API server fail with the status 500.
        Err(RuntimeError::Refused(why) | RuntimeError::Unreachable(why)) => Err(blame(service, &why)),
        other => other,
    }
}

/// Blames the tenant if an object that the provider has sent itself, such as a job's claim, is over the lease's quota.
pub(super) fn blame_failed_apply(workload: &Workload, error: RuntimeError) -> RuntimeError {
    let persists = |service: &&Service| service.volumes.iter().any(|one| one.kind == VolumeKind::Persistent);
    let Some(service) = workload.services.iter().find(persists) else { return error };
    match error {
        RuntimeError::Engine(why) if is_over_own_quota(&why) => blame(service, &why),
        other => other,
    }
}

/// Whether the cluster has refused an object for the lease's own quota. The lease's own quota always has room for its
/// manifest, so only what the tenant has left behind can fill it.
fn is_over_own_quota(refusal: &str) -> bool {
    refusal.contains(&format!("exceeded quota: {LEASE_QUOTA},"))
}

fn blame(service: &Service, refusal: &str) -> RuntimeError {
    if !is_over_own_quota(refusal) {
        return cluster_fault(service, &format!("the cluster refuses its replica: {refusal}"));
    }
    let advice = "the volumes of removed services and replicas still count; to delete them, go back to the earlier \
                  manifest, and then update to one in which that service lacks the volume";
    not_ready(service, format!("the lease would hold more than it pays for ({refusal}); {advice}"))
}

async fn try_replica(
    cluster: &Cluster,
    lease: LeaseId,
    set: &Controller<'_>,
    replica: u32,
) -> Result<(), RuntimeError> {
    let claims: Api<PersistentVolumeClaim> = cluster.lease_api(lease).await?;
    let template = set.template.cloned().unwrap_or_default();
    let mut spec = template.spec.unwrap_or_default();
    for mut claim in set.claims.iter().cloned() {
        let volume = claim.metadata.name.take().unwrap_or_default();
        let name = claim_name(&volume, set.name(), replica);
        if api_call(claims.get_opt(&name)).await?.is_none() {
            claim.metadata.name = Some(name.clone());
            dry_run(&claims, &claim).await?;
        }
        let source = PersistentVolumeClaimVolumeSource { claim_name: name, read_only: None };
        let volume = Volume { name: volume, persistent_volume_claim: Some(source), ..Volume::default() };
        spec.volumes.get_or_insert_default().push(volume);
    }
    let mut metadata = template.metadata.unwrap_or_default();
    // A pod that is ending may still have the replica's name.
    metadata.generate_name = Some(format!("{}-", set.name()));
    let pods: Api<Pod> = cluster.lease_api(lease).await?;
    dry_run(&pods, &Pod { metadata, spec: Some(spec), status: None }).await
}

async fn dry_run<K>(api: &Api<K>, object: &K) -> Result<(), RuntimeError>
where
    K: Clone + Debug + Serialize + DeserializeOwned,
{
    let params = PostParams { dry_run: true, ..PostParams::default() };
    api_call(api.create(&params, object)).await.map(drop)
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn a_replica_that_is_missing_without_a_reason_is_the_clusters_fault() {
        let service = Service::new("db", "i");
        assert_matches!(judge_trial(&service, Ok(()), false), Err(RuntimeError::Engine(_)));
        assert_eq!(judge_trial(&service, Ok(()), true), Ok(()));
    }

    #[test]
    fn only_the_leases_own_quota_is_the_tenants_fault() {
        for (refusal, is_tenants) in [
            ("forbidden: exceeded quota: lease, requested: persistentvolumeclaims=1", true),
            ("forbidden: exceeded quota: leases-of-team, requested: persistentvolumeclaims=1", false),
            ("forbidden: exceeded quota: no-new-claims, requested: persistentvolumeclaims=1", false),
            ("forbidden: status unknown for quota: lease, resources: pods", false),
            ("admission webhook \"policy.example\" denied the request", false),
        ] {
            let error = blame(&Service::new("db", "i"), refusal);
            assert_eq!(matches!(error, RuntimeError::NotReady { .. }), is_tenants, "{error}");
            assert!(error.to_string().contains(refusal), "{error}");
        }
    }
}
