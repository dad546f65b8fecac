//! Cuts of a lease's network.

use std::time::Duration;

use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::support::eventually;
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::traffic::{TrafficPolicy, TrafficRules};
use iono_runtime::{Runtime, Service};
use iono_runtime_docker::DockerRuntime;
use iono_testkit::lab::Outside;

use crate::common::{Docker, IMAGE, config, containers, output, workload};

#[tokio::test(flavor = "multi_thread")]
async fn a_cut_stops_established_connections_and_outlasts_the_loss_of_its_rules() {
    let outside = Outside::start().unwrap();
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        let runtime = docker.runtime();
        let rules = TrafficRules { bandwidth_kbit: Some(8_000), ..TrafficRules::default() };
        let policy = TrafficPolicy { leases: [(lease, rules)].into(), ..TrafficPolicy::default() };
        runtime.limit_traffic(&policy).await.unwrap();
        let mut service = Service::new("app", IMAGE);
        let line = format!("while true; do {}; done", outside.download(1_000));
        service.command = ["/bin/sh", "-c", &line].map(str::to_owned).to_vec();
        runtime.apply(&workload(lease, "1", service), &NoEndpointUpdater).await.unwrap();
        let container = containers(lease).remove(0);
        let sh = async |line: String| output("docker", &["exec", &container, "sh", "-c", &line]);
        let received = async || {
            let bytes = sh("cat /sys/class/net/eth0/statistics/rx_bytes".to_owned()).await;
            bytes.trim().parse::<u64>().unwrap()
        };
        eventually("the download", async || (received().await > 1 << 20).then_some(())).await;

        runtime.cut_network(lease).await.unwrap();
        let before = received().await;
        tokio::time::sleep(Duration::from_secs(2)).await;
        // The bridge still answers questions for addresses.
        assert!(received().await - before < 1_000);
        assert!(outside.visit(&sh).await.is_none());

        // As after a reboot: the rules are gone, and another process sets them.
        let route = sh("ip route".to_owned()).await;
        let subnet = route.split_whitespace().find(|word| word.contains('/')).unwrap().to_owned();
        let of_host = output("ip", &["route", "show", &subnet]);
        let bridge = of_host.split_whitespace().nth(2).unwrap();
        for chain in ["x-in", "x-out"] {
            output("iptables", &["-w", "-t", "mangle", "-F", &format!("{bridge}-{chain}")]);
        }
        eventually("a connection without rules", async || outside.visit(&sh).await).await;
        let next = DockerRuntime::new(config(docker.dir.path()));
        next.limit_traffic(&policy).await.unwrap();
        assert!(outside.visit(&sh).await.is_none());

        next.restore_network(lease).await.unwrap();
        eventually("a connection after the cut", async || outside.visit(&sh).await).await;
        next.cut_network(lease).await.unwrap();
        next.remove(lease).await.unwrap();
        assert!(!output("iptables", &["-w", "-t", "mangle", "-S"]).contains(bridge));
    })
    .await;
}
