//! Makes room for an update.

use std::time::Duration;

use iono_runtime::{EndpointUpdater, RuntimeError, Workload};

use super::claims::VolumeClaims;
use super::remove::remove_controller;
use super::traffic::Traffic;
use crate::claim_records::ClaimRecords;
use crate::cluster::Cluster;
use crate::objects::Object;
use crate::session::Logs;
use crate::snapshot::ClusterSnapshot;

/// Removes what cannot be changed in place, and replicas that must not run beside new ones.
pub(super) async fn prepare_update(
    cluster: &Cluster,
    logs: &Logs,
    records: &ClaimRecords,
    workload: &Workload,
    objects: &[Object],
    before: &ClusterSnapshot,
    endpoints: &dyn EndpointUpdater,
) -> Result<(), RuntimeError> {
    let lease = workload.lease;
    for controller in before.controllers() {
        let name = controller.service();
        let Some(service) = workload.services.iter().find(|service| service.name == name) else {
            endpoints.route(lease, name, &[], Duration::from_secs(10)).await;
            continue;
        };

        // Compare the existing controller with `next`, the one that the update will send.
        let next = objects.iter().find(|object| object.service() == Some(name));
        let same_kind = next.is_some_and(|next| next.kind == controller.kind);
        // When a probe is removed from the manifest, the API server keeps an empty one and then refuses the
        // object as invalid.
        let loses_probe = next.is_some_and(|next| {
            (controller.has_probe() && !next.has_probe())
                || (controller.has_liveness_probe() && !next.has_liveness_probe())
        });
        let same_pods = next.is_some_and(|next| next.template() == controller.template());
        let claims = next.map(Object::claims).unwrap_or_default();
        let same_claims = claims == controller.claims();
        let volumes = VolumeClaims { cluster, lease, controller: &controller, next: &claims };
        let traffic = Traffic { cluster, lease, service, endpoints };

        // Volumes grow first, so that a failure interrupts no replica.
        if same_kind && !same_claims {
            let quota = objects.iter().find(|object| object.kind == "ResourceQuota");
            volumes.grow(quota).await?;
        }

        // A controller's kind and its claim templates cannot be changed, and neither can a Job. Such a controller is
        // deleted here, and the update creates it again.
        let has_jobs = controller.has_jobs() || next.is_some_and(|next| next.annotation("jobs").is_some());
        let same_count = next.and_then(Object::replicas) == Some(controller.replicas.into());
        if !same_kind || !same_claims || loses_probe || (has_jobs && !(same_pods && same_count)) {
            endpoints.route(lease, name, &[], service.drain).await;
            logs.save_service(lease, name).await;
            remove_controller(cluster, lease, &controller).await?;
            volumes.delete(records).await?;
        } else if controller.kind == "Deployment" && !same_pods && service.limits.gpus > 0 {
            // All GPUs are in use: one old replica has to end before the first new one can start.
            traffic.scale_down(controller.replicas.saturating_sub(1)).await?;
        } else if controller.kind == "StatefulSet" && !same_pods {
            // The router holds requests back until new replicas are ready.
            endpoints.route(lease, name, &[], service.drain).await;
        } else if controller.replicas > service.replicas && controller.kind == "Deployment" {
            traffic.scale_down(service.replicas).await?;
        }
    }
    Ok(())
}
