//! The tunnel through a NAT router that blocks inbound connections. After an outage or a change of address the
//! light node is reachable again at the same port.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use iono_testkit::lab::{GATEWAY, Lab, Link, Namespace};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;

use crate::common::{Keys, client, echo, gateway, impatient_limits, visit};

/// SP-33: generous limit for a light node to be reachable again. `tools/bench tunnel-outages` measures the real
/// time.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(60);
/// The client's address behind the router.
const CLIENT_ADDRESS: &str = "192.168.77.2:0";

/// Retries until the echo service behind the tunnel answers.
async fn wait_until_served(port: SocketAddr, after: &str) {
    let begin = Instant::now();
    loop {
        let visit = tokio::time::timeout(Duration::from_millis(500), visit(port, b"hello")).await;
        if matches!(&visit, Ok(Ok(answer)) if answer == b"hello") {
            return;
        }
        assert!(begin.elapsed() < RECONNECT_TIMEOUT, "{after}: nobody is served any more");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// A network namespace of the laboratory, and a runtime for it.
struct NamespaceRuntime<'a> {
    namespace: &'a Namespace,
    runtime: Runtime,
}

impl<'a> NamespaceRuntime<'a> {
    fn new(namespace: &'a Namespace) -> Self {
        Self { namespace, runtime: namespace.runtime().unwrap() }
    }

    /// Runs `work` on a thread in the namespace; a socket stays in the namespace where it was created.
    fn run<T: Send>(&self, work: impl Future<Output = T> + Send) -> T {
        self.namespace.run(|| self.runtime.block_on(work))
    }
}

#[test]
fn a_light_node_behind_nat_keeps_its_port_through_a_new_address_and_a_pulled_cable() {
    let lab = Lab::new(Link { round_trip: Duration::from_millis(40), loss: 0.01, seed: 3 }).unwrap();
    let (outside, inside) = (NamespaceRuntime::new(lab.gateway()), NamespaceRuntime::new(lab.client()));
    let keys = Keys::new();
    let (gate, _events) = outside.run(gateway(&keys, (GATEWAY, 0).into(), impatient_limits()));
    let port = outside.run(async {
        let listener = TcpListener::bind((GATEWAY, 0)).await.unwrap();
        gate.expose_tcp(gate.ensure_session(keys.pin("client")), listener, "echo").unwrap()
    });
    let service = inside.run(echo());
    let _client = inside.run(async { client(&keys, "client", gate.address(), service, impatient_limits()) });
    let back = |after: &str| outside.run(wait_until_served(port.address(), after));
    back("at first");
    // The router blocks inbound connections, although the gateway has a route and a service listens.
    let route = ["route", "add", "192.168.77.0/24", "via", "10.77.0.2"];
    assert!(lab.gateway().command("ip").args(route).status().unwrap().success());
    let open = inside.run(TcpListener::bind(CLIENT_ADDRESS)).unwrap();
    let direct = outside.run(async {
        tokio::time::timeout(Duration::from_millis(800), TcpStream::connect(open.local_addr().unwrap())).await
    });
    assert!(!matches!(direct, Ok(Ok(_))), "the router lets visitors in");

    lab.move_client().unwrap();
    back("another address behind the router");
    lab.rebind().unwrap();
    back("another address of the router");
    lab.disconnect();
    outside.run(async { tokio::time::sleep(Duration::from_secs(12)).await });
    lab.reconnect();
    back("a cable that was out for 12 s");
}
