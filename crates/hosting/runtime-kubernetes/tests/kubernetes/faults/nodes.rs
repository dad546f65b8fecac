//! Drained and lost nodes: replicas are replaced, those on lost nodes do not count as ready, and no request fails.

use std::net::IpAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use futures::StreamExt;
use iono_primitives::LeaseId;
use iono_runtime::conformance::support::{TestRouter, eventually, observed, replicas};
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::{EndpointUpdater, ObservedService, ReplicaState, Runtime};
use k8s_openapi::api::core::v1::Pod;
use kube::Client as Kube;
use kube::api::Api;
use serde_json::json;
use tokio::task::JoinHandle;

use super::fake_node::{FakeNode, create_subresource};
use super::support::{RequestLoop, namespace, new_runtime, pods, small_service, workload_of};
use crate::common::{Cluster, kubectl};

/// Name of the test cluster's node.
const NODE: &str = "testbed";

/// A router that records the last route.
struct RecordingRouter {
    routed: Arc<TestRouter>,
    last_route: Mutex<Vec<IpAddr>>,
}

impl RecordingRouter {
    async fn new(lease: LeaseId) -> Arc<Self> {
        let routed = Arc::new(TestRouter::new(lease, Vec::new()).await);
        Arc::new(Self { routed, last_route: Mutex::default() })
    }

    fn last_route(&self) -> Vec<IpAddr> {
        let mut last_route = self.last_route.lock().unwrap().clone();
        last_route.sort();
        last_route
    }
}

#[async_trait]
impl EndpointUpdater for RecordingRouter {
    async fn route(&self, lease: LeaseId, service: &str, replicas: &[IpAddr], drain: Duration) {
        *self.last_route.lock().unwrap() = replicas.to_vec();
        self.routed.route(lease, service, replicas, drain).await;
    }
}

async fn web(runtime: &dyn Runtime, lease: LeaseId) -> ObservedService {
    observed(runtime, lease).await.unwrap().services.remove(0)
}

fn addresses(service: &ObservedService) -> Vec<IpAddr> {
    let mut addresses = service.addresses();
    addresses.sort();
    addresses
}

/// Updates the router when replicas change, as the provider does between updates.
fn follow_changes(runtime: Arc<dyn Runtime>, lease: LeaseId, router: Arc<RecordingRouter>) -> JoinHandle<()> {
    tokio::spawn(async move {
        let mut changes = runtime.changes();
        while changes.next().await.is_some() {
            let service = web(&*runtime, lease).await;
            router.route(lease, "web", &addresses(&service), Duration::from_secs(1)).await;
        }
    })
}

/// Evicts a pod, as `kubectl drain` does.
async fn evict(pods: &Api<Pod>, name: &str) {
    let value = json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}});
    create_subresource(pods, name, "eviction", &value).await;
}

async fn wait_for_replacement(runtime: &dyn Runtime, lease: LeaseId, gone: &str) -> ObservedService {
    eventually("two replicas serve, neither is the one that was evicted", async || {
        let service = web(runtime, lease).await;
        let is_new = service.replicas.iter().all(|replica| replica.id != gone);
        (service.ready == 2 && service.replicas.len() == 2 && is_new).then_some(service)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn an_evicted_replica_is_replaced() {
    let cluster = Cluster::new();
    with_lease(&cluster, async |lease| {
        let (runtime, router) = (cluster.runtime(), RecordingRouter::new(lease).await);
        let mut service = small_service(&cluster, "a");
        service.replicas = 2;
        let desired = workload_of(lease, "a", service);
        runtime.apply(&desired, &*router).await.unwrap();
        let client = RequestLoop::new(&router.routed);
        let following = follow_changes(Arc::clone(&runtime), lease, Arc::clone(&router));
        let api: Api<Pod> =
            Api::namespaced(Kube::try_from(cluster.config.clone()).unwrap(), &namespace(lease));
        let leave = async || {
            let all = api.list(&Default::default()).await.unwrap().items.into_iter();
            let mut staying = all.map(|pod| pod.metadata).filter(|pod| pod.deletion_timestamp.is_none());
            let pod = staying.next().unwrap();
            evict(&api, pod.name.as_deref().unwrap()).await;
            wait_for_replacement(&*runtime, lease, pod.uid.as_deref().unwrap()).await
        };
        // The router is updated by the pod's changes.
        let now = leave().await;
        eventually("the router knows", async || (router.last_route() == addresses(&now)).then_some(())).await;
        eventually("fifty answers", async || (client.successes() > 50).then_some(())).await;
        client.finish().await;
        following.abort();
        // The router is updated by the next `apply`, which changes nothing else.
        let now = leave().await;
        assert_ne!(router.last_route(), addresses(&now));
        runtime.apply(&desired, &*router).await.unwrap();
        assert_eq!(router.last_route(), addresses(&now));
        // The evicted pods end with an error, which is no crash of the service.
        eventually("the evicted pods are gone", async || {
            (api.list(&Default::default()).await.unwrap().items.len() == 2).then_some(())
        })
        .await;
        assert_eq!(web(&*runtime, lease).await, now);
        assert!(now.replicas.iter().all(|replica| replica.crashes.is_none()), "{now:?}");
        assert_eq!(router.routed.get().await.unwrap(), (200, "body-a\n".to_owned()));
    })
    .await;
}

/// More than half of the node's disk, so that a second replica does not fit.
fn over_half_of_its_disk() -> u32 {
    let path = "jsonpath={.status.allocatable.ephemeral-storage}";
    let bytes: u64 = kubectl(&["get", "node", NODE, "-o", path]).trim().parse().unwrap();
    u32::try_from(bytes / (1 << 20) / 100 * 55).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_of_a_lost_node_does_not_serve() {
    let cluster = Cluster::new();
    with_lease(&cluster, async |lease| {
        let kube = Kube::try_from(cluster.config.clone()).unwrap();
        let (runtime, router) =
            (new_runtime(&cluster.config, cluster.dir.path()), RecordingRouter::new(lease).await);
        let node = FakeNode::new(kube.clone()).await;
        let mut service = small_service(&cluster, "a");
        (service.replicas, service.limits.ephemeral_mib) = (2, over_half_of_its_disk());
        let desired = workload_of(lease, "a", service);
        let space = namespace(lease);
        let api: Api<Pod> = Api::namespaced(kube, &space);
        let place = async {
            let pending = eventually("a replica without a place", async || {
                let all = api.list(&Default::default()).await.unwrap().items;
                let has_none = |pod: &Pod| {
                    let conditions = pod.status.as_ref().and_then(|status| status.conditions.as_ref());
                    conditions.into_iter().flatten().any(|one| one.reason.as_deref() == Some("Unschedulable"))
                };
                all.into_iter().find(has_none)?.metadata.name
            })
            .await;
            node.run_pod(&api, &space, &pending).await;
            pending
        };
        let (applied, taken) = tokio::join!(runtime.apply(&desired, &*router), place);
        applied.unwrap();
        assert_eq!(web(&runtime, lease).await.ready, 2);
        let before = pods(lease);
        node.stop_heartbeat();
        let alone = eventually("one of them does not serve any more", async || {
            let service = web(&runtime, lease).await;
            (service.ready == 1).then_some(service)
        })
        .await;
        let lost = api.get(&taken).await.unwrap();
        let containers = lost.status.unwrap().container_statuses.unwrap();
        assert!(containers[0].ready, "its container's status says what it said");
        let id = lost.metadata.uid.unwrap();
        let state =
            |replica: &iono_runtime::Replica| (replica.id == id) == (replica.state != ReplicaState::Ready);
        assert!(alone.replicas.len() == 2 && alone.replicas.iter().all(state), "{alone:?}");
        assert_eq!((pods(lease), alone.addresses().len()), (before, 1));
        router.route(lease, "web", &alone.addresses(), Duration::ZERO).await;
        for _ in 0..20 {
            assert_eq!(router.routed.get().await.unwrap(), (200, "body-a\n".to_owned()));
        }
        assert_eq!(replicas(&runtime, lease, "web").await.len(), 2);
    })
    .await;
}
