//! Persistent volumes that an update enlarges or removes. The claim templates of a StatefulSet are immutable, so
//! it is recreated over the existing claims, and those are changed one by one.

use std::collections::BTreeMap;
use std::time::Duration;

use iono_primitives::LeaseId;
use iono_runtime::{RuntimeError, VolumeKind, Workload};
use iono_tasks::Backoff;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::api::{Api, DeleteParams};
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::claim_records::ClaimRecords;
use crate::cluster::Cluster;
use crate::cluster::requests::{self, api_call, ignore_not_found};
use crate::names::{claim_name, controller_name};
use crate::objects::{Object, volume_name};
use crate::snapshot::{Controller, claim_size};

/// Timeout for the cluster to use a changed quota.
const QUOTA_TIMEOUT: Duration = Duration::from_secs(30);

/// Names of the claims that a StatefulSet created for one of its volumes.
pub(super) fn claim_names<'a>(
    controller: &'a Controller<'_>,
    volume: &'a str,
) -> impl Iterator<Item = String> + 'a {
    (0..controller.replicas).map(move |replica| claim_name(volume, controller.name(), replica))
}

/// Names of all claims that a workload needs.
pub(super) fn needed_by(workload: &Workload) -> Vec<String> {
    let mut names = Vec::new();
    for service in &workload.services {
        let controller = controller_name(&service.name, true);
        for volume in service.volumes.iter().filter(|volume| volume.kind == VolumeKind::Persistent) {
            let volume = volume_name(volume);
            names.extend((0..service.replicas).map(|replica| claim_name(&volume, &controller, replica)));
        }
    }
    names
}

/// Patches a claim. Retries while the cluster still uses the old quota.
async fn patch_claim(
    claims: &Api<PersistentVolumeClaim>,
    claim: &str,
    patch: &Value,
) -> Result<(), RuntimeError> {
    let start = Instant::now();
    let is_transient = |error: &RuntimeError| {
        let is_over_quota = matches!(error, RuntimeError::Refused(text) if text.contains("exceeded quota"));
        is_over_quota && start.elapsed() < QUOTA_TIMEOUT
    };
    let merge = || requests::merge(claims, claim, patch);
    ignore_not_found(Backoff::constant(QUOTA_TIMEOUT / 60).retry(merge, is_transient).await)
}

/// The volumes of a StatefulSet that is being updated.
pub(super) struct VolumeClaims<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) lease: LeaseId,
    pub(super) controller: &'a Controller<'a>,
    /// Sizes in MiB after the update, by name.
    pub(super) next: &'a BTreeMap<&'a str, u64>,
}

impl VolumeClaims<'_> {
    /// Enlarges the volumes that are larger in `next`, while the old replicas keep running: if the cluster cannot
    /// do it, nothing was interrupted. A volume that is smaller in `next` keeps its size and its data.
    pub(super) async fn grow(&self, quota: Option<&Object>) -> Result<(), RuntimeError> {
        let current = self.controller.claims();
        let larger =
            self.next.iter().filter(|(name, size)| current.get(*name).is_some_and(|current| current < *size));
        for (number, (volume, size)) in larger.enumerate() {
            // Before the first volume grows, the lease's quota has to allow the new sizes.
            if let (0, Some(quota)) = (number, quota) {
                self.cluster.api.apply(quota).await?;
            }
            let patch = json!({"spec": {"resources": {"requests": {"storage": format!("{size}Mi")}}}});
            let claims: Api<PersistentVolumeClaim> = self.cluster.lease_api(self.lease).await?;
            for claim in claim_names(self.controller, volume) {
                // An earlier manifest may have asked for a larger volume.
                let has_size =
                    |claim: &PersistentVolumeClaim| claim_size(claim).is_some_and(|has| has >= *size);
                let grown = match api_call(claims.get_opt(&claim)).await {
                    Ok(there) if there.as_ref().is_none_or(has_size) => continue,
                    Ok(_) => patch_claim(&claims, &claim, &patch).await,
                    Err(error) => Err(error),
                };
                // A tenant can ask for this at will, so it must not count as a proven fault of the engine.
                grown.map_err(|error| {
                    RuntimeError::NoSpace(format!(
                        "the volume {claim} cannot grow to {size} MiB; its storage class has to allow it \
                         (allowVolumeExpansion), and the provider's role to change claims: {error}"
                    ))
                })?;
            }
        }
        Ok(())
    }

    /// Deletes the volumes that are not in `next`. Call it after their StatefulSet was deleted.
    pub(super) async fn delete(&self, records: &ClaimRecords) -> Result<(), RuntimeError> {
        let current = self.controller.claims();
        for claim in current
            .keys()
            .filter(|name| !self.next.contains_key(*name))
            .flat_map(|name| claim_names(self.controller, name))
        {
            let claims: Api<PersistentVolumeClaim> = self.cluster.lease_api(self.lease).await?;
            records.forget(self.lease, &claim).await?;
            ignore_not_found(api_call(claims.delete(&claim, &DeleteParams::default())).await)?;
        }
        Ok(())
    }
}
