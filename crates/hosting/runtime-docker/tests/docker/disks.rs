//! Disk limits: volumes that an image declares, files that the engine creates for containers, and the space that
//! leases may use.

use std::io::Write as _;
use std::process::{Command, Stdio};

use iono_primitives::LeaseId;
use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::support::eventually;
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::{ExitReason, Runtime, Service, Volume, VolumeKind, Workload};
use iono_runtime_docker::DockerConfig;
use iono_testkit::SmallDisk;

use crate::common::{Docker, IMAGE, containers, output, workload};

fn script(lease: LeaseId, image: &str, script: &str) -> Workload {
    let mut service = Service::new("app", image);
    service.command = ["/bin/sh", "-c", script].map(str::to_owned).to_vec();
    service.limits.ephemeral_mib = 24;
    workload(lease, "1", service)
}

async fn wait_for_disk_quota_exit(runtime: &dyn Runtime, lease: LeaseId) {
    eventually("the container to be stopped for its disk", async || {
        let seen = runtime.observe().await.unwrap().into_iter().find(|seen| seen.lease == lease)?;
        let exit = seen.services.first()?.replicas.first()?.last_exit.clone()?;
        (exit.reason == ExitReason::DiskQuota).then_some(())
    })
    .await;
}

/// Builds an image with a volume that holds a file of another user.
fn with_volumes(name: &str) {
    let recipe = format!(
        "FROM {IMAGE}\nRUN mkdir /data && echo kept > /data/file && chown -R 7:8 /data && chmod 750 /data\n\
         VOLUME [\"/data\", \"/more\"]\n"
    );
    let mut build = Command::new("docker")
        .args(["build", "--quiet", "--tag", name, "-"])
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    build.stdin.take().unwrap().write_all(recipe.as_bytes()).unwrap();
    assert!(build.wait().unwrap().success());
}

#[tokio::test(flavor = "multi_thread")]
async fn volumes_that_an_image_declares_are_bounded() {
    let docker = Docker::new();
    let image = format!("iono-test/volumes:{}", std::process::id());
    with_volumes(&image);
    with_lease(&docker, async |lease| {
        let runtime = docker.runtime();
        runtime.apply(&script(lease, &image, "exec sleep 1000"), &NoEndpointUpdater).await.unwrap();
        let run = |script: &str| output("docker", &["exec", &containers(lease)[0], "/bin/sh", "-c", script]);
        // As in the engine's own volumes: with the image's files and their owner.
        assert_eq!(run("stat -c '%u:%g %a' /data; cat /data/file"), "7:8 750\nkept\n");
        let mib = |path: &str| run(&format!("df -m {path} | tail -n 1 | awk '{{print $2}}'"));
        for path in ["/data", "/more"] {
            let size: u32 = mib(path).trim().parse().unwrap();
            assert!(size <= 24, "{path} has {size} MiB");
        }
        assert_eq!(run("dd if=/dev/zero of=/more/big bs=1M count=30 2>/dev/null || echo full"), "full\n");
        // Its content counts together with the writable layer.
        run("dd if=/dev/zero of=/beside bs=1M count=10");
        wait_for_disk_quota_exit(&*runtime, lease).await;
    })
    .await;
    output("docker", &["rmi", &image]);
}

#[tokio::test(flavor = "multi_thread")]
async fn files_made_by_the_engine_count_as_written() {
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        let runtime = docker.runtime();
        let fill = "dd if=/dev/zero bs=1M count=40 >> /etc/hosts; exec sleep 1000";
        runtime.apply(&script(lease, IMAGE, fill), &NoEndpointUpdater).await.unwrap();
        wait_for_disk_quota_exit(&*runtime, lease).await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn space_for_leases_includes_what_they_use() {
    let outside = tempfile::tempdir().unwrap();
    let disk = SmallDisk::mount(&outside.path().join("disk"), 200).unwrap();
    let docker = Docker::with(|config| DockerConfig { data_dir: disk.path().to_owned(), ..config });
    let runtime = docker.runtime();
    let volumes = async || {
        let disks = runtime.disks().await.unwrap();
        assert_eq!(disks.len(), 2, "the engine's disk is another one: {disks:?}");
        disks.into_iter().find(|found| found.path == disk.path()).unwrap()
    };
    let before = volumes().await;
    assert_eq!(before.free, before.room);
    with_lease(&docker, async |lease| {
        let mut desired = script(lease, IMAGE, "exec sleep 1000");
        desired.services[0].volumes.push(Volume {
            name: "db".to_owned(),
            path: "/db".to_owned(),
            size_mib: 64,
            kind: VolumeKind::Persistent,
            read_only: false,
        });
        runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
        let after = volumes().await;
        assert!(after.free <= before.free - 50, "{after:?}");
        assert!(after.room.abs_diff(before.room) <= 1, "{after:?}");
    })
    .await;
}
