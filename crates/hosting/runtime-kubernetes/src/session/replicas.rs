//! Finds the replicas that a tenant means.

use std::sync::Arc;

use iono_primitives::LeaseId;
use iono_runtime::{ReplicaState, RuntimeError};
use k8s_openapi::api::core::v1::Pod;

use crate::cluster::Cluster;
use crate::replica;
use crate::snapshot::IndexedPod;

/// Replicas with the names of their services: of one service, or of all if `None`.
pub(super) async fn select_replicas(
    cluster: &Cluster,
    lease: LeaseId,
    service: Option<&str>,
    replica: Option<u32>,
) -> Result<Vec<(String, IndexedPod)>, RuntimeError> {
    cluster.ensure_reachable().await?;
    let snapshot = cluster.snapshot(lease);
    let controllers = snapshot.controllers_of(lease, service)?;
    let all = controllers
        .iter()
        .map(|controller| controller.service())
        .flat_map(|name| snapshot.replicas(lease, name).into_iter().map(move |one| (name.to_owned(), one)));
    Ok(all.filter(|(_, one)| replica.is_none_or(|index| index == one.index)).collect())
}

fn runs(one: &IndexedPod) -> bool {
    matches!(replica::from_pod(&one.pod, 0).state, ReplicaState::Ready | ReplicaState::Starting)
}

/// The running replicas of one service or of all, by the cache.
pub(crate) fn running_replicas(
    cluster: &Cluster,
    lease: LeaseId,
    service: Option<&str>,
) -> Vec<(String, IndexedPod)> {
    let snapshot = cluster.snapshot(lease);
    let controllers = snapshot.controllers_of(lease, service).unwrap_or_default();
    let of = |name: &str| {
        snapshot.replicas(lease, name).into_iter().map(|one| (name.to_owned(), one)).collect::<Vec<_>>()
    };
    controllers.iter().flat_map(|controller| of(controller.service())).filter(|(_, one)| runs(one)).collect()
}

/// The running pod for a shell or a copy: of the requested replica or else of the first; the newest if there are
/// several.
pub(crate) async fn running_pod(
    cluster: &Cluster,
    lease: LeaseId,
    service: &str,
    replica: Option<u32>,
) -> Result<Arc<Pod>, RuntimeError> {
    let found = select_replicas(cluster, lease, Some(service), replica).await?;
    let pod = found.iter().rev().filter(|(_, one)| runs(one)).min_by_key(|(_, one)| one.index);
    let pod = pod.map(|(_, one)| Arc::clone(&one.pod));
    pod.ok_or_else(|| RuntimeError::NotFound(format!("no replica of service `{service}` is running")))
}
