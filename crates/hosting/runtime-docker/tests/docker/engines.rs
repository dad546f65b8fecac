//! Engines that cannot start or measure containers, that have cards, or that are of another kind.

use std::assert_matches;

use iono_primitives::LeaseId;
use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::support::{eventually, job, replicas, shell};
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::{ExitReason, Port, ProblemKind, Protocol, ReplicaState, Runtime, RuntimeError};
use iono_runtime_docker::DockerConfig;
use iono_testkit::{DockerFault, DockerProxy};
use rstest::rstest;
use serde_json::{Value, json};

use crate::common::{Docker, containers, output, owner, workload};

/// Ends with code 0 when it is stopped.
const IDLE: &str = "trap 'exit 0' TERM; sleep 1000 & wait";

fn behind(proxy: &DockerProxy) -> Docker {
    Docker::with(|config| DockerConfig { socket: proxy.socket(), ..config })
}

#[track_caller]
fn assert_cannot_start(result: &Result<(), RuntimeError>) {
    assert_matches!(result, Err(RuntimeError::CannotStart { .. }));
}

async fn until_stopped_for_its_disk(runtime: &dyn Runtime, lease: LeaseId) {
    eventually("a stop for the disk limit", async || {
        let exit = replicas(runtime, lease, "app").await.remove(0).last_exit?;
        (exit.reason == ExitReason::DiskQuota).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn cards_are_assigned_by_cdi_where_the_engine_lists_them() {
    let proxy = DockerProxy::start().unwrap();
    proxy.set_info("DiscoveredDevices", json!([{"Source": "cdi", "ID": "nvidia.com/gpu=GPU-1"}]));
    let docker = behind(&proxy);
    with_lease(&docker, async |lease| {
        let mut service = shell(&docker, "app", IDLE);
        service.limits.gpus = 1;
        service.limits.gpu_devices = vec!["GPU-1".to_owned()];
        docker.runtime().apply(&workload(lease, "1", service), &NoEndpointUpdater).await.unwrap();
        let created = proxy.creations().pop().unwrap();
        let expected = json!([{"Driver": "cdi", "DeviceIDs": ["nvidia.com/gpu=GPU-1"]}]);
        assert_eq!(created["HostConfig"]["DeviceRequests"], expected);
        assert!(
            created["Env"].as_array().unwrap().contains(&json!("NVIDIA_VISIBLE_DEVICES=void")),
            "{created}"
        );
    })
    .await;
}

#[rstest]
#[case::a_tenants_churn(DockerFault::FilesChurn, false)]
#[case::a_broken_engine(DockerFault::CannotMeasure, true)]
#[tokio::test(flavor = "multi_thread")]
async fn disk_limits_hold_while_measurements_fail(#[case] fault: DockerFault, #[case] is_problem: bool) {
    let proxy = DockerProxy::start().unwrap();
    proxy.fail(fault);
    let docker = behind(&proxy);
    let runtime = docker.runtime();
    with_lease(&docker, async |lease| {
        let mut filler = shell(&docker, "app", "sleep 5; head -c 4000000 /dev/zero > /big; exec sleep 1000");
        filler.limits.ephemeral_mib = 2;
        let mut desired = workload(lease, "1", filler);
        desired.services.push(shell(&docker, "honest", IDLE));
        runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
        until_stopped_for_its_disk(&*runtime, lease).await;
        if is_problem {
            let problem = eventually("the problem", async || runtime.problems().await.unwrap().pop()).await;
            assert!(problem.kind == ProblemKind::DiskLimits && problem.leases.is_empty(), "{problem:?}");
            proxy.repair();
            eventually("its end", async || runtime.problems().await.unwrap().is_empty().then_some(())).await;
        }
        assert_eq!(runtime.problems().await.unwrap(), []);
        assert_eq!(replicas(&*runtime, lease, "honest").await[0].state, ReplicaState::Ready);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_path_that_is_too_long_to_measure_hides_nothing() {
    let docker = Docker::new();
    let runtime = docker.runtime();
    with_lease(&docker, async |lease| {
        let name = "n".repeat(250);
        let script =
            format!("mkdir /a; for i in $(seq 20); do mkdir /b; mv /a /b/{name}; mv /b /a; done; {IDLE}");
        runtime
            .apply(&workload(lease, "1", shell(&docker, "app", &script)), &NoEndpointUpdater)
            .await
            .unwrap();
        until_stopped_for_its_disk(&*runtime, lease).await;
        assert_eq!(runtime.problems().await.unwrap(), []);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_container_sends_no_larger_packets_than_the_machine() {
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        docker
            .runtime()
            .apply(&workload(lease, "1", shell(&docker, "app", IDLE)), &NoEndpointUpdater)
            .await
            .unwrap();
        let inside = output("docker", &["exec", &containers(lease)[0], "cat", "/sys/class/net/eth0/mtu"]);
        let inside: u32 = inside.trim().parse().unwrap();
        let routes: Vec<Value> =
            serde_json::from_str(&output("ip", &["-json", "route", "show", "default"])).unwrap();
        for uplink in routes.iter().filter_map(|route| route["dev"].as_str()) {
            let outside = std::fs::read_to_string(format!("/sys/class/net/{uplink}/mtu")).unwrap();
            assert!(
                inside <= outside.trim().parse::<u32>().unwrap(),
                "{inside} inside, {outside} on {uplink}"
            );
        }
    })
    .await;
}

#[rstest]
#[case("SecurityOptions", json!(["name=seccomp,profile=builtin", "name=rootless"]), "rootless Docker")]
#[case("OperatingSystem", json!("Docker Desktop"), "Docker Desktop")]
#[tokio::test(flavor = "multi_thread")]
async fn other_kinds_of_engine_are_named(#[case] field: &str, #[case] value: Value, #[case] name: &str) {
    let proxy = DockerProxy::start().unwrap();
    proxy.set_info(field, value);
    let docker = behind(&proxy);
    let problem = docker.runtime().problems().await.unwrap().remove(0);
    assert!(problem.kind == ProblemKind::UnsupportedEngine && problem.message.contains(name), "{problem:?}");
    assert_eq!(docker.runtime().check().await, Err(RuntimeError::Refused(problem.message)));
}

#[tokio::test(flavor = "multi_thread")]
async fn stops_for_snapshots_and_restarts_are_no_crashes() {
    let proxy = DockerProxy::start().unwrap();
    let docker = behind(&proxy);
    let runtime = docker.runtime();
    with_lease(&docker, async |lease| {
        // It is not ready at the first probe, and has to be killed since it ignores its stop signal.
        let mut slow = shell(&docker, "app", "trap '' TERM; sleep 1; httpd -p 8080; sleep 1000");
        slow.ports = vec![Port::new(8080, Protocol::Tcp)];
        let desired = workload(lease, "1", slow);
        runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
        for _ in 0..4 {
            runtime.stop(lease, "app").await.unwrap();
            runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
            let replica = replicas(&*runtime, lease, "app").await.remove(0);
            assert_eq!((replica.state, replica.last_exit), (ReplicaState::Ready, None));
        }
        runtime.restart(lease, None, &NoEndpointUpdater).await.unwrap();
        assert_eq!(replicas(&*runtime, lease, "app").await[0].last_exit, None);
    })
    .await;
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_trial_container_tells_whose_fault_a_failed_start_is() {
        let proxy = DockerProxy::start().unwrap();
        let docker = behind(&proxy);
        let runtime = docker.runtime();
        with_lease(&docker, async |lease| {
            let mut broken = job(&docker, "app", "");
            broken.command = vec!["/no space left on device".to_owned()];
            assert_cannot_start(&runtime.apply(&workload(lease, "1", broken), &NoEndpointUpdater).await);
            assert_eq!(replicas(&*runtime, lease, "app").await[0].state, ReplicaState::Created);
            runtime.try_container(&[], None).await.unwrap();

            let desired = workload(lease, "2", shell(&docker, "app", IDLE));
            runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
            runtime.stop(lease, "app").await.unwrap();
            eventually("the exit", async || replicas(&*runtime, lease, "app").await.remove(0).last_exit)
                .await;
            proxy.fail(DockerFault::CannotStart);
            assert_cannot_start(&runtime.apply(&desired, &NoEndpointUpdater).await);
            assert_cannot_start(&runtime.try_container(&[], None).await);
            let replica = replicas(&*runtime, lease, "app").await.remove(0);
            assert_eq!(replica.state, ReplicaState::Created);
            assert_eq!(replica.last_exit.unwrap().reason, ExitReason::CannotStart);

            proxy.repair();
            runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
            output("docker", &["pause", &replica.id]);
            runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
            assert_eq!(replicas(&*runtime, lease, "app").await[0].state, ReplicaState::Ready);
        })
        .await;
        proxy.fail(DockerFault::FailsAt("/networks/create"));
        assert_cannot_start(&runtime.try_container(&[], None).await);
        let own = format!("label=network.ionosphere.owner={}", owner());
        assert_eq!(output("docker", &["ps", "-aq", "--filter", &own]), "");
        assert_eq!(output("docker", &["network", "ls", "-q", "--filter", &own]), "");
    }
}
