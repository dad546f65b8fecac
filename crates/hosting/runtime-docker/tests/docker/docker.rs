//! Behaviour specific to Docker: limits as the engine reports them, pinned images, an engine that goes away and
//! comes back.

use std::assert_matches;
use std::time::Duration;

use iono_primitives::LeaseId;
use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::image::build as build_image;
use iono_runtime::conformance::support::eventually;
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::{
    ExitReason, Limit, Port, Protocol, ReplicaState, RestartPolicy, Runtime, RuntimeError, Service, Volume,
    VolumeKind,
};
use iono_runtime_docker::{DockerConfig, DockerRuntime};
use iono_testkit::{DockerFault, DockerProxy};
use rstest::rstest;

use crate::common::{Docker, IMAGE, config, containers, output, workload};

/// So long that a call takes this time only if it waits for readiness, however busy the machine is.
const UNREACHED_READY_TIMEOUT: Duration = Duration::from_secs(300);

/// Waits until a container of the lease runs, and returns its id.
async fn running_container(lease: LeaseId) -> String {
    let filter = format!("label=network.ionosphere.lease={lease}");
    let running = async || {
        let ids = output("docker", &["container", "ls", "-q", "--filter", &filter]);
        ids.lines().next().map(str::to_owned)
    };
    eventually("a container that runs", running).await
}

fn web(image: &str) -> Service {
    let mut service = Service::new("web", image);
    service.command = ["/bin/sh", "-c", "exec httpd -f -p 8080 -h /"].map(str::to_owned).to_vec();
    service.limits.memory_mib = 32;
    service.ports = vec![Port::new(8080, Protocol::Tcp)];
    service
}

#[tokio::test(flavor = "multi_thread")]
async fn keeps_the_image_of_the_first_start() {
    let docker = Docker::new();
    let tag = format!("iono-test/moving:{}", std::process::id());
    with_lease(&docker, async |lease| {
        build_image(&tag, &["LABEL generation=1"]);
        let runtime = docker.runtime();
        runtime.apply(&workload(lease, "1", web(&tag)), &NoEndpointUpdater).await.unwrap();
        let first = output("docker", &["image", "inspect", "-f", "{{.Id}}", &tag]);
        build_image(&tag, &["LABEL generation=2"]);
        let mut more = web(&tag);
        more.replicas = 2;
        docker.without_state().apply(&workload(lease, "2", more), &NoEndpointUpdater).await.unwrap();
        let images: Vec<String> = containers(lease)
            .iter()
            .map(|id| output("docker", &["inspect", "-f", "{{.Image}}", id]))
            .collect();
        assert_eq!(images.len(), 2);
        assert_eq!(images[0], images[1]);
        assert_eq!(images[0], first);
    })
    .await;
    output("docker", &["rmi", &tag]);
    output("docker", &["image", "prune", "-f", "--filter", "label=generation"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_engine_that_goes_away_is_unknown_until_it_comes_back() {
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        let proxy = DockerProxy::start().unwrap();
        let runtime =
            DockerRuntime::new(DockerConfig { socket: proxy.socket(), ..config(docker.dir.path()) });
        let desired = workload(lease, "1", web(IMAGE));
        runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
        let before = containers(lease);
        proxy.fail(DockerFault::Down);
        let unreachable = |error: RuntimeError| matches!(error, RuntimeError::Unreachable(_));
        assert!(runtime.observe().await.is_err_and(unreachable));
        assert!(runtime.remove(lease).await.is_err_and(unreachable));
        assert!(runtime.apply(&desired, &NoEndpointUpdater).await.is_err_and(unreachable));
        assert_eq!(containers(lease), before);
        proxy.repair();
        let seen = runtime.observe().await.unwrap();
        assert!(seen.iter().any(|observed| observed.lease == lease && observed.is_ready()));
        // Events are followed again as well.
        runtime.observe().await.unwrap();
        tokio::time::sleep(Duration::from_secs(1)).await;
        let mut changes = runtime.changes();
        output("docker", &["kill", &before[0]]);
        let next =
            tokio::time::timeout(Duration::from_secs(60), futures::StreamExt::next(&mut changes)).await;
        assert_eq!(next.unwrap(), Some(lease));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn removal_does_not_wait_for_readiness() {
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        let mut service = web(IMAGE);
        service.command = ["/bin/sleep", "1000"].map(str::to_owned).to_vec();
        service.ready_within = UNREACHED_READY_TIMEOUT;
        let desired = workload(lease, "1", service);
        let runtime = docker.runtime();
        let (start, ready_within) = (std::time::Instant::now(), desired.services[0].ready_within);
        let remove = async {
            running_container(lease).await;
            runtime.remove(lease).await
        };
        let (applied, removed) = tokio::join!(runtime.apply(&desired, &NoEndpointUpdater), remove);
        assert_matches!(applied, Err(RuntimeError::NotReady { .. }));
        removed.unwrap();
        assert!(start.elapsed() < ready_within, "{:?}", start.elapsed());
        assert_eq!(docker.leftovers(lease).await, Vec::<String>::new());
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn apply_does_not_wait_for_a_stopped_container() {
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        let mut service = web(IMAGE);
        service.command = ["/bin/sleep", "1000"].map(str::to_owned).to_vec();
        service.ready_within = UNREACHED_READY_TIMEOUT;
        let desired = workload(lease, "1", service);
        let runtime = docker.runtime();
        let (start, ready_within) = (std::time::Instant::now(), desired.services[0].ready_within);
        let stop = async {
            let container = running_container(lease).await;
            output("docker", &["stop", "-t", "0", &container]);
        };
        let (applied, ()) = tokio::join!(runtime.apply(&desired, &NoEndpointUpdater), stop);
        assert_matches!(applied, Err(RuntimeError::NotReady { .. }));
        assert!(start.elapsed() < ready_within, "{:?}", start.elapsed());
        runtime.apply(&workload(lease, "2", web(IMAGE)), &NoEndpointUpdater).await.unwrap();
    })
    .await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn a_container_that_is_removed_while_it_starts_is_not_blamed_on_the_tenant(
    #[values(RestartPolicy::Always, RestartPolicy::Never)] restart: RestartPolicy,
) {
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        let mut service = web(IMAGE);
        service.restart = restart;
        service.command = ["/bin/sleep", "1000"].map(str::to_owned).to_vec();
        service.ready_within = UNREACHED_READY_TIMEOUT;
        let desired = workload(lease, "1", service);
        let runtime = docker.runtime();
        let remove = async {
            let container = running_container(lease).await;
            output("docker", &["rm", "-f", &container]);
        };
        let (applied, ()) = tokio::join!(runtime.apply(&desired, &NoEndpointUpdater), remove);
        assert_matches!(applied, Err(RuntimeError::NotFound(_)));
        runtime.apply(&workload(lease, "2", web(IMAGE)), &NoEndpointUpdater).await.unwrap();
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_network_that_someone_removed_is_made_again() {
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        let runtime = docker.runtime();
        let desired = workload(lease, "1", web(IMAGE));
        runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
        output("docker", &["rm", "-f", &containers(lease)[0]]);
        let filter = format!("label=network.ionosphere.lease={lease}");
        let network = output("docker", &["network", "ls", "-q", "--filter", &filter]);
        let subnet = output(
            "docker",
            &["network", "inspect", "-f", "{{(index .IPAM.Config 0).Subnet}}", network.trim()],
        );
        output("docker", &["network", "rm", network.trim()]);
        // Its addresses are taken: by this network, or by one of another test that came first.
        let other = format!("iono-test-other-{lease}");
        let run = |args: &[&str]| std::process::Command::new("docker").args(args).output().unwrap();
        run(&["network", "create", "--subnet", subnet.trim(), &other]);
        let mut result = runtime.apply(&desired, &NoEndpointUpdater).await;
        if result.is_err() {
            result = runtime.apply(&desired, &NoEndpointUpdater).await;
        }
        run(&["network", "rm", &other]);
        result.unwrap();
        assert!(runtime.observe().await.unwrap().iter().any(|seen| seen.lease == lease && seen.is_ready()));
    })
    .await;
}

/// A container that was stopped for its disk use stays stopped, also for a new runtime, until its service is
/// restarted.
#[tokio::test(flavor = "multi_thread")]
async fn disk_filler_stays_stopped() {
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        let runtime = docker.runtime();
        // Only once: after the restart the new container does not fill its disk.
        let line = "[ -e /mark/once ] || { touch /mark/once; dd if=/dev/zero of=/filled bs=1M count=100; }; exec sleep 1000";
        let mut filler = Service::new("filler", IMAGE);
        filler.command = ["/bin/sh", "-c", line].map(str::to_owned).to_vec();
        filler.limits.ephemeral_mib = 64;
        filler.volumes.push(Volume {
            name: "mark".to_owned(),
            path: "/mark".to_owned(),
            size_mib: 8,
            kind: VolumeKind::Persistent,
            read_only: false,
        });
        let desired = workload(lease, "1", filler);
        runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
        let replica = async |runtime: &dyn Runtime| {
            let all = runtime.observe().await.unwrap();
            let mut observed = all.into_iter().find(|observed| observed.lease == lease).unwrap();
            observed.services.remove(0).replicas.remove(0)
        };
        let stopped = loop {
            let now = replica(&*runtime).await;
            if now.state == ReplicaState::Exited && now.last_exit.is_some() {
                break now;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        };
        assert_eq!(stopped.last_exit.as_ref().unwrap().reason, ExitReason::DiskQuota);
        runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
        for runtime in [runtime.clone(), docker.without_state()] {
            let now = replica(&*runtime).await;
            assert_eq!((now.id, now.state), (stopped.id.clone(), ReplicaState::Exited));
            assert_eq!(now.last_exit.unwrap().reason, ExitReason::DiskQuota);
        }
        runtime.restart(lease, Some("filler"), &NoEndpointUpdater).await.unwrap();
        runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
        let now = replica(&*runtime).await;
        assert_ne!(now.id, stopped.id);
        assert_eq!(now.state, ReplicaState::Ready);
    })
    .await;
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn sets_every_limit() {
        let docker = Docker::new();
        with_lease(&docker, async |lease| {
            let mut service = web(IMAGE);
            service.limits.cpu_millis = 250;
            service.limits.pids = 99;
            docker.runtime().apply(&workload(lease, "1", service), &NoEndpointUpdater).await.unwrap();
            let inspected = output("docker", &["inspect", &containers(lease)[0]]);
            let value: serde_json::Value = serde_json::from_str(&inspected).unwrap();
            let host = &value[0]["HostConfig"];
            assert_eq!(host["NanoCpus"], 250_000_000);
            assert_eq!((&host["Memory"], &host["MemorySwap"]), (&(32 << 20).into(), &(32 << 20).into()));
            assert_eq!(host["PidsLimit"], 99);
            assert_eq!(host["CapDrop"][0], "ALL");
            assert!(!host["CapAdd"].to_string().contains("NET_RAW"));
            assert_eq!(host["SecurityOpt"][0], "no-new-privileges");
            assert_eq!(host["LogConfig"]["Config"]["max-file"], "2");
            assert_eq!(
                (&host["Privileged"], &host["PortBindings"]),
                (&false.into(), &serde_json::Value::Null)
            );
            let checked = docker.runtime().check().await.unwrap();
            for limit in
                [Limit::Cpu, Limit::Memory, Limit::Pids, Limit::Egress, Limit::VolumeSize, Limit::SecretFiles]
            {
                assert!(checked.enforces(limit), "{checked:?}");
            }
        })
        .await;
    }

    /// As after a reboot: nothing is mounted and no rule is set. The container must not start without its volume.
    #[tokio::test(flavor = "multi_thread")]
    async fn a_volume_that_is_not_mounted_stops_its_container() {
        let docker = Docker::new();
        with_lease(&docker, async |lease| {
            let mut service = web(IMAGE);
            let kind = iono_runtime::VolumeKind::Persistent;
            let volume = iono_runtime::Volume {
                name: "db".into(),
                path: "/db".into(),
                size_mib: 8,
                kind,
                read_only: false,
            };
            service.volumes.push(volume);
            let desired = workload(lease, "1", service);
            let runtime = docker.runtime();
            runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
            let id = containers(lease).remove(0);
            output("docker", &["exec", &id, "sh", "-c", "echo kept > /db/file"]);
            output("docker", &["stop", "-t", "0", &id]);
            let mounts = std::fs::read_to_string("/proc/mounts").unwrap();
            let mount = mounts
                .lines()
                .find_map(|line| line.split(' ').nth(1).filter(|path| path.contains(&format!("/{lease}/"))));
            output("umount", &[mount.unwrap()]);
            output("docker", &["start", &id]);
            assert_eq!(output("docker", &["inspect", "-f", "{{.State.Running}}", &id]).trim(), "false");
            runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
            assert_eq!(output("docker", &["exec", &id, "cat", "/db/file"]), "kept\n");
        })
        .await;
    }
}
