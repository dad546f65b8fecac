//! Tries which addresses a lease reaches, on a test network: one public address that must be reached, and private
//! ones behind the same router that must not.

use std::fs::File;
use std::net::{IpAddr, Ipv4Addr};
use std::process::{Child, Command, Stdio};

use futures::StreamExt;
use iono_primitives::LeaseId;
use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::support::eventually;
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::{ExecOutput, ExecRequest, Runtime, Service, Workload};
use iono_runtime_docker::DockerConfig;
use tokio::net::UdpSocket;

use crate::common::{Docker, IMAGE, output, workload};

const PUBLIC: &str = "203.0.113.77";
const FORBIDDEN: [&str; 6] =
    ["10.99.7.7", "172.30.7.7", "192.168.177.7", "100.64.7.7", "169.254.169.254", "198.18.7.7"];

const NAMESPACE: &str = "iono-test-egress";
/// Not named like the bridge of a lease.
const VETH: &str = "egress-test-a";
const PEER: &str = "egress-test-b";

/// A network namespace with a web server at all these addresses, routed to through the host.
struct Outside {
    server: Option<Child>,
    /// The addresses are configured on the host, so that only one test at a time can use them.
    _lock: File,
}

fn ip(line: &str) {
    let status = Command::new("ip").args(line.split(' ')).status().unwrap();
    assert!(status.success(), "ip {line}");
}

impl Outside {
    fn new() -> Self {
        let lock = File::create(std::env::temp_dir().join("iono-test-egress.lock")).unwrap();
        lock.lock().unwrap();
        let mut outside = Self { server: None, _lock: lock };
        // Left by a test that was killed.
        outside.remove();
        ip(&format!("netns add {NAMESPACE}"));
        ip(&format!("link add {VETH} type veth peer name {PEER} netns {NAMESPACE}"));
        ip(&format!("addr add 203.0.113.1/24 dev {VETH}"));
        ip(&format!("link set {VETH} up"));
        ip(&format!("-n {NAMESPACE} link set {PEER} up"));
        ip(&format!("-n {NAMESPACE} link set lo up"));
        ip(&format!("-n {NAMESPACE} addr add {PUBLIC}/24 dev {PEER}"));
        ip(&format!("-n {NAMESPACE} route add default via 203.0.113.1"));
        for address in FORBIDDEN {
            ip(&format!("-n {NAMESPACE} addr add {address}/32 dev lo"));
            ip(&format!("route replace {address}/32 via {PUBLIC} dev {VETH}"));
        }
        let server = Command::new("ip")
            .args(["netns", "exec", NAMESPACE, "busybox", "httpd", "-f", "-p", "80", "-h", "/etc"])
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        outside.server = Some(server);
        outside
    }

    fn remove(&mut self) {
        if let Some(mut server) = self.server.take() {
            drop(server.kill());
            drop(server.wait());
        }
        output("ip", &["link", "del", VETH]);
        output("ip", &["netns", "del", NAMESPACE]);
    }
}

impl Drop for Outside {
    fn drop(&mut self) {
        self.remove();
    }
}

/// The exit code of a request from a lease's container.
async fn code(runtime: &dyn Runtime, lease: LeaseId, host: &str) -> i64 {
    let line = format!("timeout 2 wget -q -O /dev/null http://{host}/hostname");
    let command = ["/bin/sh", "-c", &line].map(str::to_owned).to_vec();
    let request = ExecRequest { service: "app".to_owned(), replica: None, command, tty: None, user: None };
    let session = runtime.exec(lease, request).await.unwrap();
    let outputs: Vec<_> = session.output.collect().await;
    match outputs.last() {
        Some(Ok(ExecOutput::Exit(code))) => *code,
        other => panic!("{other:?}"),
    }
}

/// Runs a request as while the engine creates a network: packets are accepted before they reach the filter table's
/// rules.
async fn without_filter_rules<T>(request: impl Future<Output = T>) -> T {
    let bypass = |action| {
        let rule = ["-w", action, "DOCKER-USER", "-o", VETH, "-j", "ACCEPT"];
        assert!(Command::new("iptables").args(rule).status().unwrap().success());
    };
    bypass("-I");
    let result = request.await;
    bypass("-D");
    result
}

fn sleeping(lease: LeaseId) -> Workload {
    let mut service = Service::new("app", IMAGE);
    service.command = ["/bin/sleep", "1000"].map(str::to_owned).to_vec();
    workload(lease, "1", service)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sealed_lease_reaches_no_public_address() {
    let outside = Outside::new();
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        let (runtime, mut workload) = (docker.runtime(), sleeping(lease));
        runtime.apply(&workload, &NoEndpointUpdater).await.unwrap();
        let reaches = async || code(&*runtime, lease, PUBLIC).await == 0;
        eventually("the public address is reached", async || reaches().await.then_some(())).await;
        (workload.services[0].sealed, workload.manifest_hash) = (true, "2".to_owned());
        runtime.apply(&workload, &NoEndpointUpdater).await.unwrap();
        assert!(!reaches().await);
        assert!(!without_filter_rules(reaches()).await, "reached while the engine rewrites its rules");
    })
    .await;
    drop(outside);
}

/// A name server that answers every query with [`PUBLIC`].
async fn names(server: Ipv4Addr) {
    let socket = UdpSocket::bind((server, 53)).await.unwrap();
    let mut question = [0; 512];
    loop {
        let (length, from) = socket.recv_from(&mut question).await.unwrap();
        // The query's type follows the name, which ends with an empty label.
        let end = 12 + question[12..length].iter().position(|byte| *byte == 0).unwrap() + 5;
        let is_address = question[end - 4..end - 2] == [0, 1];
        let head = [question[0], question[1], 0x81, 0x80, 0, 1, 0, u8::from(is_address), 0, 0, 0, 0];
        let mut answer = [&head[..], &question[12..end]].concat();
        if is_address {
            answer.extend([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4]);
            answer.extend(PUBLIC.parse::<Ipv4Addr>().unwrap().octets());
        }
        socket.send_to(&answer, from).await.unwrap();
    }
}

/// For example a home router that is also the name server, or this machine itself.
#[tokio::test(flavor = "multi_thread")]
async fn a_private_name_server_is_reached_only_for_dns() {
    let outside = Outside::new();
    let server = Ipv4Addr::new(10, 99, 8, 53);
    ip(&format!("addr add {server}/32 dev {VETH}"));
    let server_task = tokio::spawn(names(server));
    let docker = Docker::with(|config| DockerConfig { dns: vec![IpAddr::V4(server)], ..config });
    with_lease(&docker, async |lease| {
        let runtime = docker.runtime();
        runtime.apply(&sleeping(lease), &NoEndpointUpdater).await.unwrap();
        let found = async || (code(&*runtime, lease, "site.test").await == 0).then_some(());
        eventually("the site is reached by its name", found).await;
        assert_ne!(code(&*runtime, lease, &server.to_string()).await, 0);
    })
    .await;
    server_task.abort();
    drop(outside);
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn the_internet_is_reached_and_private_networks_are_not() {
        let outside = Outside::new();
        let docker = Docker::new();
        with_lease(&docker, async |lease| {
            let runtime = docker.runtime();
            runtime.apply(&sleeping(lease), &NoEndpointUpdater).await.unwrap();
            let code = async |address: &str| code(&*runtime, lease, address).await;
            // On a busy machine a connection may take more than two seconds.
            eventually("the public address is reached", async || (code(PUBLIC).await == 0).then_some(()))
                .await;
            for address in FORBIDDEN {
                assert_ne!(code(address).await, 0, "{address} was reached");
            }
            // The host's own address on that network is the host.
            assert_ne!(code("203.0.113.1").await, 0);

            let bypassed = without_filter_rules(code(FORBIDDEN[0])).await;
            assert_ne!(bypassed, 0, "reached while the engine rewrites its rules");
        })
        .await;
        drop(outside);
    }
}
