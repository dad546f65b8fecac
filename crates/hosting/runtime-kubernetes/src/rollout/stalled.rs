//! Speeds up rollouts that the cluster would delay: by pods that have ended but are not deleted yet, and by its
//! backoff after a full quota.

use std::time::Duration;

use iono_primitives::LeaseId;
use iono_runtime::{RuntimeError, now};
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, DeleteParams};
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::cluster::requests::{self, api_call, ignore_not_found};
use crate::names::key;
use crate::pod_status::{has_terminated, name_of};

/// Interval at which a controller with missing replicas is triggered again.
pub(super) const RETRIGGER_INTERVAL: Duration = Duration::from_secs(3);

/// Deletes pods whose containers have ended. The kubelet would do that later, and a StatefulSet does not start the
/// successor before.
pub(super) async fn delete_terminated_pods(
    cluster: &Cluster,
    lease: LeaseId,
    service: &str,
) -> Result<(), RuntimeError> {
    let snapshot = cluster.snapshot(lease);
    let pods: Api<Pod> = cluster.lease_api(lease).await?;
    for pod in snapshot.pods_of(service).filter(|pod| has_terminated(pod)) {
        let immediately = DeleteParams { grace_period_seconds: Some(0), ..DeleteParams::default() };
        ignore_not_found(api_call(pods.delete(name_of(pod), &immediately)).await)?;
    }
    Ok(())
}

/// Makes the cluster retry the creation of missing replicas at once. While replicas of two earlier versions are
/// still ending, the lease's quota has no room for new ones, and the cluster doubles its delay after each refusal.
pub(super) async fn retrigger(cluster: &Cluster, lease: LeaseId, service: &str) -> Result<(), RuntimeError> {
    let snapshot = cluster.snapshot(lease);
    let controllers = snapshot.controllers();
    let Some(controller) = controllers.iter().find(|controller| controller.service() == service) else {
        return Ok(());
    };
    let object = controller.object(&cluster.names.namespace(lease), Value::Null);
    let patch = json!({"metadata": {"annotations": {key("nudged"): now().to_string()}}});
    let api = object.api(cluster.api.client().await?);
    ignore_not_found(requests::merge(&api, &object.name, &patch).await)
}
