//! Outages of the API server: it is down, silent or slow. Meanwhile all calls fail and workloads keep running;
//! afterwards the state is the same as before.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use iono_primitives::LeaseId;
use iono_runtime::conformance::support::{TestRouter, eventually, observed};
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::{Runtime, Workload};
use iono_runtime_kubernetes::KubernetesRuntime;
use tokio::time::{Instant, sleep, timeout};

use super::proxy::{Link, Proxy};
use super::support::{
    RequestLoop, assert_matches, expect_unreachable, namespace, new_runtime, pods, small_service, workload_of,
};
use crate::common::{Cluster, kubectl};

/// Timeout for correct answers after an outage. A call that began before its end may first wait for 20 seconds.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(60);

/// A runtime that reaches the cluster through its own proxy.
struct ProxiedCluster {
    proxy: Proxy,
    runtime: KubernetesRuntime,
    routed: Arc<TestRouter>,
}

impl ProxiedCluster {
    async fn new(cluster: &Cluster, lease: LeaseId) -> Self {
        let proxy = Proxy::new(&cluster.config).await;
        let runtime = new_runtime(&proxy.config(&cluster.config), cluster.dir.path());
        Self { proxy, runtime, routed: Arc::new(TestRouter::new(lease, Vec::new()).await) }
    }

    async fn apply(&self, workload: &Workload) {
        self.runtime.apply(workload, &*self.routed).await.unwrap();
    }

    /// Starts an update and changes the link once the first new pod exists.
    async fn interrupt_update(&self, next: &Workload, link: Link) -> String {
        let lease = next.lease;
        let mut update = pin!(self.runtime.apply(next, &*self.routed));
        let new_pod =
            eventually("a pod of the next generation", async || (pods(lease).len() == 2).then_some(()));
        tokio::select! {
            ended = &mut update => panic!("the update ended before the interruption: {ended:?}"),
            () = new_pod => self.proxy.set(link),
        }
        expect_unreachable("an update that is cut off", update).await
    }

    /// All calls return `RuntimeError::Unreachable` in time.
    async fn assert_unreachable(&self, next: &Workload) {
        // Calls for the same lease would wait for each other.
        let other = Workload { lease: LeaseId(next.lease.0 + 1_000_000_000_000), ..next.clone() };
        tokio::join!(
            expect_unreachable("observe", self.runtime.observe()),
            expect_unreachable("apply", self.runtime.apply(&other, &*self.routed)),
            expect_unreachable("remove", self.runtime.remove(next.lease)),
            expect_unreachable("load_manifest", self.runtime.load_manifest(next.lease)),
        );
    }

    /// Observes without pause, as the provider does, until the correct state is returned.
    async fn assert_recovers(&self, cluster: &Cluster, lease: LeaseId, since: impl Future<Output = Instant>) {
        let runtime = self.runtime.clone();
        let mut look = tokio::spawn(async move {
            loop {
                if let Ok(seen) = runtime.observe().await {
                    return (Instant::now(), seen);
                }
                sleep(Duration::from_millis(100)).await;
            }
        });
        let begin = since.await;
        let found = timeout(2 * RECOVERY_TIMEOUT, &mut look).await;
        look.abort();
        let (told, seen) = found.expect("the truth is told again").unwrap();
        assert!(told >= begin, "something was told while nothing could be known");
        assert!(told - begin < RECOVERY_TIMEOUT, "the truth took {:?}", told - begin);
        let own = seen.into_iter().find(|one| one.lease == lease);
        assert_eq!(own, observed(&*cluster.runtime(), lease).await);
    }

    /// The interrupted update completes, and later changes are reported.
    async fn assert_update_completes(&self, cluster: &Cluster, next: &Workload) {
        self.apply(next).await;
        assert_matches(cluster, next).await;
        assert_eq!(self.routed.get().await.unwrap().1, "body-b\n");
        let mut changes = self.runtime.changes();
        kubectl(&["delete", "pod", "--all", "--wait=false", "-n", &namespace(next.lease)]);
        assert_eq!(
            timeout(RECOVERY_TIMEOUT, changes.next()).await.expect("a change is told"),
            Some(next.lease)
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn api_server_is_down_for_a_minute() {
    let cluster = Cluster::new();
    with_lease(&cluster, async |lease| {
        let proxied = ProxiedCluster::new(&cluster, lease).await;
        proxied.apply(&workload_of(lease, "a", small_service(&cluster, "a"))).await;
        let (before, client) = (pods(lease), RequestLoop::new(&proxied.routed));
        let next = workload_of(lease, "b", small_service(&cluster, "b"));
        let down = Instant::now();
        proxied.interrupt_update(&next, Link::Cut).await;
        let up = async {
            while down.elapsed() < Duration::from_secs(60) {
                proxied.assert_unreachable(&next).await;
                sleep(Duration::from_secs(5)).await;
            }
            assert!(pods(lease).is_superset(&before), "what ran runs on");
            proxied.proxy.set(Link::Open);
            Instant::now()
        };
        proxied.assert_recovers(&cluster, lease, up).await;
        let next = workload_of(lease, "b", small_service(&cluster, "b"));
        proxied.apply(&next).await;
        assert!(client.finish().await > 100);
        proxied.assert_update_completes(&cluster, &next).await;
    })
    .await;
}

/// Connections hang without an error, and old ones stay dead after the outage.
#[tokio::test(flavor = "multi_thread")]
async fn api_server_is_silent() {
    let cluster = Cluster::new();
    with_lease(&cluster, async |lease| {
        let proxied = ProxiedCluster::new(&cluster, lease).await;
        proxied.apply(&workload_of(lease, "a", small_service(&cluster, "a"))).await;
        let (before, client) = (pods(lease), RequestLoop::new(&proxied.routed));
        let next = workload_of(lease, "b", small_service(&cluster, "b"));
        proxied.interrupt_update(&next, Link::Silent).await;
        proxied.assert_unreachable(&next).await;
        assert!(pods(lease).is_superset(&before), "what ran runs on");
        // Ends the outage while a call is waiting.
        let back = async {
            sleep(Duration::from_secs(8)).await;
            proxied.proxy.set(Link::Open);
            Instant::now()
        };
        proxied.assert_recovers(&cluster, lease, back).await;
        proxied.apply(&next).await;
        assert!(client.finish().await > 100);
        proxied.assert_update_completes(&cluster, &next).await;
    })
    .await;
}

/// With 200 ms of latency and little bandwidth, everything works, but slower.
#[tokio::test(flavor = "multi_thread")]
async fn api_server_is_slow() {
    let cluster = Cluster::new();
    with_lease(&cluster, async |lease| {
        let proxied = ProxiedCluster::new(&cluster, lease).await;
        proxied.proxy.set(Link::Slow);
        proxied.runtime.store_manifest(lease, b"sealed").await.unwrap();
        proxied.apply(&workload_of(lease, "a", small_service(&cluster, "a"))).await;
        let client = RequestLoop::new(&proxied.routed);
        let next = workload_of(lease, "b", small_service(&cluster, "b"));
        proxied.apply(&next).await;
        assert!(client.finish().await > 50);
        assert!(
            observed(&proxied.runtime, lease).await.is_some_and(|own| own.is_ready() && own.has_manifest)
        );
        proxied.runtime.remove(lease).await.unwrap();
        assert_eq!(cluster.leftovers(lease).await, Vec::<String>::new());
        assert_eq!(observed(&proxied.runtime, lease).await, None);
    })
    .await;
}
