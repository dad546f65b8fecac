//! Helpers of these tests: small services, continuous requests, and the objects of a lease.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::time::{Duration, Instant};

use iono_primitives::LeaseId;
use iono_runtime::conformance::Harness;
use iono_runtime::conformance::support::{TestRouter, web};
use iono_runtime::{RuntimeError, Service, Workload};
use iono_runtime_kubernetes::objects::{ExistingState, build};
use iono_runtime_kubernetes::{KubernetesRuntime, Names};
use kube::Config;
use tokio::task::JoinHandle;

use crate::common::{Cluster, kubectl, owner, settings};

/// Upper bound for a call to report that the cluster is unreachable: 20 seconds by design, more on a busy machine.
const UNREACHABLE_TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) fn new_runtime(config: &Config, dir: &Path) -> KubernetesRuntime {
    KubernetesRuntime::new(config.clone(), settings(dir))
}

/// The suite's web server with minimal resources and a short drain.
pub(crate) fn small_service(cluster: &Cluster, generation: &str) -> Service {
    let mut service = web(cluster, generation);
    service.limits.memory_mib = 32;
    service.limits.ephemeral_mib = 16;
    service.drain = Duration::from_secs(1);
    service
}

/// A workload whose manifest hash is its generation.
pub(crate) fn workload_of(lease: LeaseId, generation: &str, service: Service) -> Workload {
    Workload { lease, manifest_hash: generation.to_owned(), services: vec![service] }
}

/// Expects [`RuntimeError::Unreachable`] in time and returns its message.
pub(crate) async fn expect_unreachable<T>(
    what: &str,
    call: impl Future<Output = Result<T, RuntimeError>>,
) -> String {
    let begin = Instant::now();
    let result = call.await;
    let took = begin.elapsed();
    assert!(took < UNREACHABLE_TIMEOUT, "{what} took {took:?}");
    match result {
        Err(RuntimeError::Unreachable(why)) => why,
        Err(other) => panic!("{what}: {other}"),
        Ok(_) => panic!("{what} says that all is well"),
    }
}

/// Kind and name of a lease's objects, without pods and other objects that controllers create.
pub(crate) fn objects(lease: LeaseId) -> BTreeSet<String> {
    let selector = format!("network.ionosphere/lease={lease}");
    let kinds = "namespaces,resourcequotas,limitranges,deployments,statefulsets,jobs,services,networkpolicies,secrets";
    let seen = kubectl(&["get", kinds, "-n", &namespace(lease), "-l", &selector, "-o", "json"]);
    let seen: serde_json::Value = serde_json::from_str(&seen).unwrap();
    let name = |item: &serde_json::Value| {
        format!("{} {}", item["kind"].as_str().unwrap(), item["metadata"]["name"].as_str().unwrap())
    };
    seen["items"].as_array().unwrap().iter().map(name).collect()
}

/// Kind and name of the objects that a workload should have.
pub(crate) fn expected_objects(workload: &Workload) -> BTreeSet<String> {
    let dir = Path::new("/nowhere");
    let all = build(&settings(dir), &Names::new(&owner()), workload, &ExistingState::default()).unwrap();
    all.iter().map(|object| format!("{} {}", object.kind, object.name)).collect()
}

/// Ids of a lease's pods that are not being deleted.
pub(crate) fn pods(lease: LeaseId) -> BTreeSet<String> {
    let selector = format!("network.ionosphere/lease={lease}");
    let seen = kubectl(&["get", "pods", "-A", "-l", &selector, "-o", "json"]);
    let seen: serde_json::Value = serde_json::from_str(&seen).unwrap();
    let stays = |pod: &&serde_json::Value| pod["metadata"]["deletionTimestamp"].is_null();
    let id = |pod: &serde_json::Value| pod["metadata"]["uid"].as_str().unwrap().to_owned();
    seen["items"].as_array().unwrap().iter().filter(stays).map(id).collect()
}

pub(crate) fn namespace(lease: LeaseId) -> String {
    Names::new(&owner()).namespace(lease)
}

/// Sends requests until it is finished; none may fail.
pub(crate) struct RequestLoop {
    stop: Arc<AtomicBool>,
    successes: Arc<AtomicUsize>,
    task: JoinHandle<Vec<String>>,
}

impl RequestLoop {
    pub(crate) fn new(routed: &Arc<TestRouter>) -> Self {
        let (stop, successes) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicUsize::new(0)));
        let (routed, stopped, count) = (Arc::clone(routed), Arc::clone(&stop), Arc::clone(&successes));
        let task = tokio::spawn(async move {
            let mut failed = Vec::new();
            while !stopped.load(SeqCst) {
                match routed.get().await {
                    Ok((200, body)) if body.starts_with("body-") => drop(count.fetch_add(1, SeqCst)),
                    other => failed.push(format!("{other:?}")),
                }
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
            failed
        });
        Self { stop, successes, task }
    }

    /// Number of requests that have succeeded so far.
    pub(crate) fn successes(&self) -> usize {
        self.successes.load(SeqCst)
    }

    /// Stops and returns the number of requests. Panics if one has failed.
    pub(crate) async fn finish(self) -> usize {
        self.stop.store(true, SeqCst);
        assert_eq!(self.task.await.unwrap(), Vec::<String>::new());
        self.successes.load(SeqCst)
    }
}

/// The cluster has exactly the objects and replicas of the workload.
pub(crate) async fn assert_matches(cluster: &Cluster, workload: &Workload) {
    let observed = cluster.runtime().observe().await.unwrap();
    let own = observed.into_iter().find(|one| one.lease == workload.lease).unwrap();
    assert!(own.is_ready() && own.manifest_hash == workload.manifest_hash, "{own:?}");
    assert_eq!(objects(workload.lease), expected_objects(workload));
    let replicas: u32 = workload.services.iter().map(|service| service.replicas).sum();
    assert_eq!(pods(workload.lease).len(), replicas as usize);
}
