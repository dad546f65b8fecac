//! Disk faults: this machine loses its disk, or a replica repeatedly exceeds its disk limit.

use std::time::Duration;

use futures::StreamExt;
use iono_primitives::LeaseId;
use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::support::{eventually, job, log_text, observed, replicas, shell};
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::{ExitReason, LogOptions, ReplicaState, Runtime, Volume, VolumeKind, Workload};

use super::support::{assert_matches, pods, small_service};
use crate::common::Cluster;

/// A provider that lost its disk finds everything in the cluster except the saved logs of deleted containers.
#[tokio::test(flavor = "multi_thread")]
async fn all_but_kept_lines_survives_the_loss_of_the_disk() {
    let cluster = Cluster::new();
    with_lease(&cluster, async |lease| {
        let runtime = cluster.runtime();
        let of = |hash: &str, last| Workload {
            lease,
            manifest_hash: hash.to_owned(),
            services: vec![small_service(&cluster, "a"), last],
        };
        runtime.store_manifest(lease, b"sealed").await.unwrap();
        let first = of("first", job(&cluster, "job", "echo last-words"));
        runtime.apply(&first, &NoEndpointUpdater).await.unwrap();
        let desired = of("second", shell(&cluster, "job", "echo new-life; exec sleep 1000"));
        runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
        let lines = |text: String| (text.contains("last-words"), text.contains("new-life"));
        eventually("both generations' lines", async || {
            (lines(log_text(&*runtime, lease, "job").await) == (true, true)).then_some(())
        })
        .await;
        let (before, running) = (observed(&*runtime, lease).await.unwrap(), pods(lease));

        let forgetful = cluster.without_state();
        assert_eq!(observed(&*forgetful, lease).await.unwrap(), before);
        assert_eq!(forgetful.load_manifest(lease).await.unwrap().as_deref(), Some(&b"sealed"[..]));
        assert_eq!(lines(log_text(&*forgetful, lease, "job").await), (false, true));
        let options = LogOptions { tail: Some(1), ..LogOptions::default() };
        let all = forgetful.logs(lease, None, options).await.unwrap();
        assert_eq!(all.collect::<Vec<_>>().await.len(), 2, "a last line of each service");
        forgetful.apply(&desired, &NoEndpointUpdater).await.unwrap();
        assert_eq!(pods(lease), running, "nothing is started again");
        assert_matches(&cluster, &desired).await;
        forgetful.remove(lease).await.unwrap();
        assert_eq!(cluster.leftovers(lease).await, Vec::<String>::new());
    })
    .await;
}

async fn wait_for_restarts(runtime: &dyn Runtime, lease: LeaseId, least: u32) -> iono_runtime::Replica {
    eventually("its pods were ended for their disk", async || {
        replicas(runtime, lease, "filler").await.into_iter().find(|replica| replica.restarts >= least)
    })
    .await
}

/// The cluster deletes evicted pods of a service with a persistent volume; its crashes are counted all the same.
#[tokio::test(flavor = "multi_thread")]
async fn crashes_of_a_service_with_a_volume_are_counted() {
    let cluster = Cluster::new();
    with_lease(&cluster, async |lease| {
        let runtime = cluster.runtime();
        let line = "sleep 3; dd if=/dev/zero of=/filled bs=1M count=60; exec sleep 1000";
        let mut service = shell(&cluster, "filler", line);
        (service.limits.memory_mib, service.limits.ephemeral_mib) = (32, 16);
        service.drain = Duration::from_secs(1);
        let kind = VolumeKind::Persistent;
        service.volumes =
            vec![Volume { name: "kept".into(), path: "/kept".into(), size_mib: 4, kind, read_only: false }];
        let desired = Workload { lease, manifest_hash: "a".to_owned(), services: vec![service] };
        runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
        for least in [1, 2] {
            let replica = wait_for_restarts(&*runtime, lease, least).await;
            assert_eq!(replica.last_exit.unwrap().reason, ExitReason::DiskQuota);
        }
        // New replicas start without history.
        eventually("it is restarted between two ends", async || {
            runtime.restart(lease, None, &NoEndpointUpdater).await.ok()
        })
        .await;
        let fresh = replicas(&*runtime, lease, "filler").await.remove(0);
        assert_eq!((fresh.restarts, fresh.last_exit, fresh.state), (0, None, ReplicaState::Ready));
    })
    .await;
}
