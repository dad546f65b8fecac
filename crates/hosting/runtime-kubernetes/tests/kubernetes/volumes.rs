//! Persistent volumes whose root directory belongs to root, as with most storage classes, and volumes that images
//! declare.

use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::image::{build, output};
use iono_runtime::conformance::support::{eventually, replicas, run};
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::{ExitReason, PullPolicy, Service, Volume, VolumeKind, Workload};

use crate::common::{Cluster, load};

#[tokio::test(flavor = "multi_thread")]
async fn an_images_own_user_writes_to_an_empty_volume() {
    let cluster = Cluster::new();
    let tag = format!("iono-test/user:{}", std::process::id());
    build(&tag, &["USER 1000:1001"]);
    load(&tag);
    output("docker", &["rmi", &tag]);
    with_lease(&cluster, async |lease| {
        let mut service = Service::new("database", format!("docker.io/{tag}"));
        service.command = ["/bin/sleep", "1000"].map(str::to_owned).to_vec();
        service.pull = PullPolicy::Never;
        service.drain = std::time::Duration::from_secs(1);
        service.limits.cpu_millis = 100;
        service.limits.memory_mib = 32;
        service.volumes = vec![Volume {
            name: "data".to_owned(),
            path: "/data".to_owned(),
            size_mib: 8,
            kind: VolumeKind::Persistent,
            read_only: false,
        }];
        let workload = Workload { lease, manifest_hash: "1".to_owned(), services: vec![service] };
        cluster.runtime().apply(&workload, &NoEndpointUpdater).await.unwrap();
        let script = "id -u; ls -A /data; echo kept > /data/file && cat /data/file";
        let ran = run(&*cluster.runtime(), lease, "database", script, "").await;
        assert_eq!((ran.code, ran.out.as_str()), (0, "1000\nkept\n"), "{}", ran.err);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_written_into_an_images_own_volume_counts() {
    let cluster = Cluster::new();
    let tag = format!("iono-test/volume:{}", std::process::id());
    build(&tag, &["VOLUME [\"/tmp\"]"]);
    load(&tag);
    output("docker", &["rmi", &tag]);
    with_lease(&cluster, async |lease| {
        let line = "dd if=/dev/zero of=/tmp/file bs=1M count=32; sleep 1000";
        let mut service = Service::new("writer", format!("docker.io/{tag}"));
        service.command = ["/bin/sh", "-c", line].map(str::to_owned).to_vec();
        service.pull = PullPolicy::Never;
        service.drain = std::time::Duration::from_secs(1);
        service.limits.cpu_millis = 100;
        service.limits.memory_mib = 64;
        service.limits.ephemeral_mib = 8;
        let workload = Workload { lease, manifest_hash: "1".to_owned(), services: vec![service] };
        let runtime = cluster.runtime();
        runtime.apply(&workload, &NoEndpointUpdater).await.unwrap();
        let end = eventually("it is stopped for what it wrote", async || {
            let replicas = replicas(&*runtime, lease, "writer").await;
            replicas.into_iter().find_map(|replica| replica.last_exit)
        });
        assert_eq!(end.await.reason, ExitReason::DiskQuota);
    })
    .await;
}
