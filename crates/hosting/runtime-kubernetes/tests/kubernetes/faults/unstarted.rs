//! A container that the node cannot start, and the trial pod that tells whose fault that is.

use std::assert_matches;

use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::support::{job, replicas, workload};
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::{ReplicaState, RuntimeError};

use crate::common::Cluster;

#[tokio::test(flavor = "multi_thread")]
async fn a_job_that_cannot_start_is_tried_again_and_its_node_is_cleared() {
    let cluster = Cluster::new();
    with_lease(&cluster, async |lease| {
        let runtime = cluster.runtime();
        let mut service = job(&cluster, "app", "");
        service.command = vec!["/no/such/program".to_owned()];
        let desired = workload(lease, vec![service]);
        runtime.store_manifest(lease, b"sealed").await.unwrap();
        let attempt = async || {
            let applied = runtime.apply(&desired, &NoEndpointUpdater).await;
            assert_matches!(applied, Err(RuntimeError::CannotStart { .. }));
            let replica = replicas(&*runtime, lease, "app").await.remove(0);
            assert_eq!(replica.state, ReplicaState::Created, "{replica:?}");
            replica.id
        };
        let first_pod = attempt().await;
        assert_eq!(runtime.try_container(&[], Some(lease)).await, Ok(()));
        assert_eq!(runtime.try_container(&[], None).await, Ok(()));
        assert_ne!(attempt().await, first_pod);
    })
    .await;
}
