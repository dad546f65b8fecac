//! A claim that somebody has deleted, which the cluster must not replace by an empty one.

use std::assert_matches;

use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::support::{eventually, replicas, shell, workload};
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::{RuntimeError, Service, Volume, VolumeKind};

use super::support::namespace;
use crate::common::{Cluster, kubectl};

const CLAIM: &str = "volume-data-db-0";
const BAN: &str = "no-new-claims";

pub(super) fn database(cluster: &Cluster) -> Service {
    let mut service = shell(cluster, "db", "exec sleep 1000");
    service.drain = std::time::Duration::from_secs(1);
    let kind = VolumeKind::Persistent;
    service.volumes =
        vec![Volume { name: "data".into(), path: "/data".into(), size_mib: 8, kind, read_only: false }];
    service
}

/// Waits until the cluster enforces a quota.
pub(super) async fn wait_for_quota(namespace: &str, name: &str) {
    let usage = ["get", "quota", name, "-n", namespace, "-o", "jsonpath={.status.used}"];
    eventually("the quota is in force", async || (!kubectl(&usage).is_empty()).then_some(())).await;
}

fn delete_claim(namespace: &str) {
    kubectl(&["delete", "pvc", CLAIM, "-n", namespace, "--wait=false"]);
    kubectl(&["delete", "pod", "db-0", "-n", namespace, "--wait=false"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_without_its_volume_waits_for_the_owner() {
    let cluster = Cluster::new();
    with_lease(&cluster, async |lease| {
        let runtime = cluster.runtime();
        let desired = workload(lease, vec![database(&cluster)]);
        runtime.store_manifest(lease, b"sealed").await.unwrap();
        runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
        runtime.store_manifest(lease, b"sealed anew").await.unwrap();
        assert_eq!(runtime.problems().await.unwrap(), []);

        let namespace = namespace(lease);
        wait_for_quota(&namespace, BAN).await;
        // A lease of an earlier release has no ban, and gets it from the next daemon.
        kubectl(&["delete", "quota", BAN, "-n", &namespace]);
        assert_eq!(cluster.without_state().problems().await.unwrap(), []);
        wait_for_quota(&namespace, BAN).await;

        // The provider does not look meanwhile, as if it were down.
        kubectl(&["scale", "statefulset", "db", "-n", &namespace, "--replicas=0"]);
        kubectl(&["delete", "pvc", CLAIM, "-n", &namespace]);
        kubectl(&["scale", "statefulset", "db", "-n", &namespace, "--replicas=1"]);
        let is_refused = async || kubectl(&["get", "events", "-n", &namespace]).contains(BAN).then_some(());
        eventually("the cluster fails to replace the claim", is_refused).await;
        let phases = kubectl(&["get", "pods,pvc", "-n", &namespace, "-o", "jsonpath={..status.phase}"]);
        assert_eq!(phases, "");
        let problem = eventually("the loss is found", async || runtime.problems().await.unwrap().pop()).await;
        assert!(problem.leases == [lease] && problem.message.contains(CLAIM), "{problem:?}");
        let applied = cluster.without_state().apply(&desired, &NoEndpointUpdater).await;
        assert_matches!(applied, Err(RuntimeError::DataMissing(_)));
        let is_stopped = async || replicas(&*runtime, lease, "db").await.is_empty().then_some(());
        eventually("nothing runs on an empty volume", is_stopped).await;

        // The owner says that the claim is restored.
        let secret = format!("{namespace}-manifest");
        kubectl(&["-n", "ionosphere", "annotate", "secret", &secret, "network.ionosphere/volumes-"]);
        assert_eq!(runtime.problems().await.unwrap(), []);
        runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();

        delete_claim(&namespace);
        eventually("the second loss is found", async || runtime.missing_data().await.unwrap()).await;
        assert_eq!(runtime.accept_loss().await.unwrap(), [lease]);
        assert_eq!(runtime.load_manifest(lease).await.unwrap(), None);
        assert_eq!(runtime.problems().await.unwrap(), []);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_volume_that_the_tenant_drops_is_not_lost() {
    let cluster = Cluster::new();
    with_lease(&cluster, async |lease| {
        let runtime = cluster.runtime();
        let mut service = database(&cluster);
        runtime.store_manifest(lease, b"sealed").await.unwrap();
        runtime.apply(&workload(lease, vec![service.clone()]), &NoEndpointUpdater).await.unwrap();
        service.volumes.clear();
        runtime.apply(&workload(lease, vec![service]), &NoEndpointUpdater).await.unwrap();
        let is_gone =
            async || kubectl(&["get", "pvc", "-n", &namespace(lease), "-o", "name"]).is_empty().then_some(());
        eventually("the claim is deleted", is_gone).await;
        assert_eq!(runtime.missing_data().await.unwrap(), None);
    })
    .await;
}
