//! Replicas with volumes that the cluster does not admit, by its owner's rules or through the tenant's doing.

use std::assert_matches;

use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::support::workload;
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::{RestartPolicy, RuntimeError, Service};

use super::lost_claim::{database, wait_for_quota};
use super::support::namespace;
use crate::common::{Cluster, kubectl};

/// The owner limits a resource to none, and repairs that later.
async fn refused_by_the_owner(cluster: &Cluster, resource: &str) {
    with_lease(cluster, async |lease| {
        let runtime = cluster.runtime();
        let namespace = namespace(lease);
        kubectl(&["create", "namespace", &namespace]);
        kubectl(&["create", "quota", "owners", "-n", &namespace, &format!("--hard={resource}=0")]);
        wait_for_quota(&namespace, "owners").await;
        let desired = workload(lease, vec![database(cluster)]);
        let applied = runtime.apply(&desired, &NoEndpointUpdater).await;
        let cause = format!("owners, requested: {resource}");
        assert_matches!(&applied, Err(RuntimeError::Engine(why)) if why.contains(&cause));

        kubectl(&["delete", "quota", "owners", "-n", &namespace]);
        runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
    })
    .await;
}

/// The tenant renames its service, whose volume stays and fills the lease's quota.
async fn filled_by_the_tenant(cluster: &Cluster, restart: RestartPolicy) {
    with_lease(cluster, async |lease| {
        let runtime = cluster.runtime();
        runtime.apply(&workload(lease, vec![database(cluster)]), &NoEndpointUpdater).await.unwrap();
        let renamed = Service { name: "other".to_owned(), restart, ..database(cluster) };
        let applied = runtime.apply(&workload(lease, vec![renamed]), &NoEndpointUpdater).await;
        let Err(RuntimeError::NotReady { reason, .. }) = &applied else { panic!("{restart:?}: {applied:?}") };
        assert!(reason.contains("more than it pays for"), "{reason}");
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_replica_is_blamed_on_who_has_caused_it() {
    let cluster = Cluster::new();
    // They run side by side, since a rollout waits a minute for its replica.
    tokio::join!(
        refused_by_the_owner(&cluster, "pods"),
        refused_by_the_owner(&cluster, "persistentvolumeclaims"),
        filled_by_the_tenant(&cluster, RestartPolicy::Always),
        filled_by_the_tenant(&cluster, RestartPolicy::Never),
    );
}
