//! A cluster whose store was wiped counts as another cluster, even with the same address and certificate. The test
//! runs its own API server without nodes, so objects are stored but no pod runs.

use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

use iono_primitives::LeaseId;
use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::image::output;
use iono_runtime::conformance::support::{eventually, shell};
use iono_runtime::{ObservedLease, Runtime, Workload};
use kube::Config;
use tempfile::TempDir;

use super::support::{expect_unreachable, namespace, new_runtime, workload_of};
use crate::common::{Cluster, config_of};

struct SeparateApiServer {
    dir: TempDir,
    port: u16,
}

impl SeparateApiServer {
    fn new() -> Self {
        // Three consecutive free ports.
        let free = |port: &u16| (*port..port + 3).all(|port| TcpListener::bind(("127.0.0.1", port)).is_ok());
        let first = 20_000 + u16::try_from(std::process::id() % 10_000).unwrap();
        let port = (first..first + 1_000).step_by(3).find(free).unwrap();
        let server = Self { dir: tempfile::tempdir().unwrap(), port };
        server.up();
        server
    }

    fn script(&self, what: &str, more: &[&str]) {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../deploy/testbed/api-server");
        let status = Command::new(script).arg(what).arg(self.dir.path()).args(more).status().unwrap();
        assert!(status.success(), "deploy/testbed/api-server {what}");
    }

    fn up(&self) {
        self.script("up", &[&self.port.to_string()]);
    }

    fn down(&self) {
        self.script("down", &[]);
    }

    /// Restarts the API server with an empty store.
    fn wipe(&self) {
        self.down();
        self.script("wipe", &[]);
        self.up();
    }

    fn config(&self) -> Config {
        config_of(&self.dir.path().join("admin.conf"))
    }

    fn kubectl(&self, args: &[&str]) -> String {
        let config = format!("--kubeconfig={}", self.dir.path().join("admin.conf").display());
        output("kubectl", &[&[config.as_str()], args].concat())
    }
}

impl Drop for SeparateApiServer {
    fn drop(&mut self) {
        self.down();
    }
}

/// Applies all objects. Does not wait for replicas, which would fail after a minute.
async fn apply_objects(runtime: &dyn Runtime, workload: &Workload) {
    let signed = eventually("the lease is signed", async || {
        let seen = runtime.observe().await.unwrap();
        seen.iter().any(|one| one.manifest_hash == workload.manifest_hash).then_some(())
    });
    tokio::select! {
        result = runtime.apply(workload, &NoEndpointUpdater) => panic!("{result:?}"),
        () = signed => {}
    }
}

/// Waits for the API server and compares the observed state.
async fn assert_state(runtime: &dyn Runtime, before: &[ObservedLease]) {
    let seen = eventually("an answer", async || runtime.observe().await.ok()).await;
    assert_eq!(seen, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wiped_store_is_another_cluster() {
    let (server, dir, lease) = (SeparateApiServer::new(), tempfile::tempdir().unwrap(), LeaseId(1));
    let runtime = new_runtime(&server.config(), dir.path());
    runtime.store_manifest(lease, b"sealed").await.unwrap();
    let desired = workload_of(lease, "a", shell(&Cluster::new(), "app", "exec sleep 1000"));
    apply_objects(&runtime, &desired).await;
    let before = runtime.observe().await.unwrap();
    assert!(before.len() == 1 && before[0].has_manifest && before[0].services.len() == 1, "{before:?}");

    // A restart keeps the identity.
    server.down();
    expect_unreachable("observe", runtime.observe()).await;
    server.up();
    assert_state(&runtime, &before).await;

    server.wipe();
    // An object with the lease's name exists, as if the configuration led to another provider's cluster.
    server.kubectl(&["create", "namespace", &namespace(lease)]);
    let words = eventually("an answer of the new one", async || {
        let words = expect_unreachable("observe", runtime.observe()).await;
        words.contains("another cluster").then_some(words)
    })
    .await;
    expect_unreachable("apply", runtime.apply(&desired, &NoEndpointUpdater)).await;
    expect_unreachable("remove", runtime.remove(lease)).await;
    expect_unreachable("load_manifest", runtime.load_manifest(lease)).await;
    assert!(
        server.kubectl(&["get", "namespace", &namespace(lease)]).contains("Active"),
        "nothing is removed"
    );
    let restarted = new_runtime(&server.config(), dir.path());
    assert!(
        expect_unreachable("observe", restarted.observe()).await.contains("another cluster"),
        "also after a restart"
    );

    // If this machine's disk was lost as well, the old cluster is unknown: no lease is observed, and the provider
    // restores them from the chain.
    let empty = tempfile::tempdir().unwrap();
    assert_eq!(new_runtime(&server.config(), empty.path()).observe().await.unwrap(), []);

    let (_, file) = words.split_once("remove ").unwrap();
    assert!(file.starts_with(dir.path().to_str().unwrap()), "{words}");
    std::fs::remove_file(file).unwrap();
    assert_state(&runtime, &[]).await;
    runtime.store_manifest(lease, b"again").await.unwrap();
    assert_eq!(runtime.load_manifest(lease).await.unwrap().as_deref(), Some(&b"again"[..]));
    apply_objects(&runtime, &Workload { lease: LeaseId(2), ..desired }).await;
}
