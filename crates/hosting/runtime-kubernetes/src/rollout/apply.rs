//! Sends a lease's objects to the cluster.

use std::time::Duration;

use futures::future::try_join_all;
use iono_primitives::LeaseId;
use iono_runtime::{RuntimeError, Service, Workload};
use iono_telemetry::fail_point;
use k8s_openapi::api::core::v1::Namespace;
use kube::api::Api;
use serde_json::json;

use crate::KubernetesConfig;
use crate::cluster::{Cluster, requests};
use crate::names::{annotation, dns_name, is_dns_name, key};
use crate::objects::{self, ExistingState, Object};
use crate::snapshot::ClusterSnapshot;

/// Timeout for one change to take effect in the cluster.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(60);
/// Kinds of objects that keep replicas running.
const CONTROLLER_KINDS: [&str; 3] = ["Deployment", "StatefulSet", "Job"];

/// Creates the Services whose names cannot be DNS names before everything else: pods get their IP addresses as
/// host aliases.
pub(super) async fn create_aliased_services(
    cluster: &Cluster,
    config: &KubernetesConfig,
    workload: &Workload,
    before: &ClusterSnapshot,
    existing: &mut ExistingState,
) -> Result<(), RuntimeError> {
    let without_dns_name = |service: &&Service| {
        !service.ports.is_empty()
            && !is_dns_name(&service.name)
            && !existing.addresses.contains_key(&service.name)
    };
    let without_dns_name: Vec<&str> =
        workload.services.iter().filter(without_dns_name).map(|service| service.name.as_str()).collect();
    if without_dns_name.is_empty() {
        return Ok(());
    }
    wait_for_old_namespace(cluster, workload.lease, before).await?;
    let objects = objects::build(config, &cluster.names, workload, existing)?;
    for namespace in objects.iter().filter(|object| object.namespace.is_none()) {
        cluster.api.apply(namespace).await?;
    }
    for service in without_dns_name {
        let name = dns_name(service);
        let object = objects.iter().find(|object| object.kind == "Service" && object.name == name);
        let Some(object) = object else { continue };
        let made = cluster.api.apply(object).await?;
        let address = made.data.pointer("/spec/clusterIP").and_then(serde_json::Value::as_str);
        let address =
            address.ok_or_else(|| RuntimeError::Engine(format!("the Service {name} has no address")))?;
        existing.addresses.insert(service.to_owned(), address.to_owned());
    }
    Ok(())
}

/// Waits until a namespace that is being deleted is gone; until then nothing can be created in it.
pub(super) async fn wait_for_old_namespace(
    cluster: &Cluster,
    lease: LeaseId,
    before: &ClusterSnapshot,
) -> Result<(), RuntimeError> {
    let ending = |snapshot: &ClusterSnapshot| {
        snapshot.namespaces.iter().any(|n| n.metadata.deletion_timestamp.is_some())
    };
    if !ending(before) {
        return Ok(());
    }
    cluster
        .wait_until(lease, "the lease's old namespace goes", CHANGE_TIMEOUT, || {
            !ending(&cluster.snapshot(lease))
        })
        .await
}

/// Applies all objects: the namespace first, then what pods need, and the controllers last.
pub(super) async fn apply_objects(
    cluster: &Cluster,
    lease: LeaseId,
    objects: &[Object],
) -> Result<(), RuntimeError> {
    let (namespaces, rest): (Vec<&Object>, Vec<&Object>) =
        objects.iter().partition(|object| object.namespace.is_none());
    let (controllers, dependencies): (Vec<&Object>, Vec<&Object>) =
        rest.into_iter().partition(|object| CONTROLLER_KINDS.contains(&object.kind));
    let groups = [
        (namespaces, "kubernetes.after_space"),
        (dependencies, "kubernetes.mid_send"),
        (controllers, "kubernetes.before_sign"),
    ];
    for (group, point) in groups {
        try_join_all(group.iter().map(|object| cluster.api.apply(object))).await?;
        fail_point(point);
    }
    // Wait until the cache has the new objects before anything reads them from there.
    let is_cached = || {
        let now = cluster.snapshot(lease);
        !now.namespaces.is_empty() && is_up_to_date(objects, &now)
    };
    cluster.wait_until(lease, "the cluster takes the lease's objects", CHANGE_TIMEOUT, is_cached).await
}

/// Records the manifest's hash on the namespace once all objects are applied. An interrupted update lacks it
/// and is repeated.
pub(super) async fn record_manifest_hash(cluster: &Cluster, workload: &Workload) -> Result<(), RuntimeError> {
    let lease = workload.lease;
    let hash = workload.manifest_hash.as_str();
    let is_recorded = || {
        let snapshot = cluster.snapshot(lease);
        snapshot.namespaces.iter().any(|namespace| annotation(&namespace.metadata, "manifest") == Some(hash))
    };
    if is_recorded() {
        return Ok(());
    }
    let namespaces: Api<Namespace> = Api::all(cluster.api.client().await?);
    let patch = json!({"metadata": {"annotations": {key("manifest"): hash}}});
    requests::merge(&namespaces, &cluster.names.namespace(lease), &patch).await?;
    cluster.wait_until(lease, "the cluster takes the manifest's hash", CHANGE_TIMEOUT, is_recorded).await
}

/// Whether all controllers exist as they were sent.
pub(super) fn is_up_to_date(objects: &[Object], snapshot: &ClusterSnapshot) -> bool {
    let there = snapshot.controllers();
    let makes_pods = objects.iter().filter(|object| CONTROLLER_KINDS.contains(&object.kind));
    makes_pods.into_iter().all(|object| {
        if object.is_replica_job() {
            return snapshot.has_controller(object.kind, &object.name);
        }
        there.iter().any(|controller| {
            controller.kind == object.kind
                && controller.name() == object.name
                && controller.template() == object.template()
                && annotation(controller.metadata, "manifest") == object.annotation("manifest")
                && object.replicas() == Some(u64::from(controller.replicas))
        })
    })
}
