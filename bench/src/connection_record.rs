//! What the record of connections costs a lease that opens them as fast as it can, with no limit on their rate.

use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use iono_primitives::LeaseId;
use iono_testkit::lab::Namespace;
use iono_traffic::{LeaseDirectory, Recorder, Retention};
use nix::sys::socket::{setsockopt, sockopt};

use crate::figure::Figure;
use crate::stats::{median, run_alternating, thread_cpu_time};

const CONTAINER: Ipv4Addr = Ipv4Addr::new(10, 201, 0, 2);
const SERVER: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 2);
const ROUNDS: usize = 101;
const CONNECTIONS: u32 = 3_000;
/// The recorder finishes a run's last batch within this time, so its work does not slow the next run.
const PAUSE: Duration = Duration::from_millis(150);
/// With 0 here the kernel does no more for a connection than on a machine that has no recorder.
const EVENTS_SYSCTL: &str = "/proc/sys/net/netfilter/nf_conntrack_events";
const MAX_COST_PERCENT: f64 = 5.0;

struct OneLease;

impl LeaseDirectory for OneLease {
    fn lease_of(&self, address: Ipv4Addr) -> Option<LeaseId> {
        (address == CONTAINER).then_some(LeaseId(1))
    }

    fn retention(&self) -> Option<Retention> {
        Some(Retention { days: 1, max_bytes: 1 << 30 })
    }
}

pub(crate) async fn measure() -> Result<Vec<Figure>> {
    let [container, host, server] = connect_namespaces()?;
    let listener = server.run(|| TcpListener::bind((SERVER, 80)))?;
    let folder = tempfile::tempdir()?;
    let recorder = host.run(|| Recorder::start(folder.path().to_owned(), Arc::new(OneLease)));
    let rate_with_events = async |setting: &str| {
        tokio::time::sleep(PAUSE).await;
        host.run(|| std::fs::write(EVENTS_SYSCTL, setting))?;
        container.run(|| connections_per_second(&listener))
    };
    let (rates, unrecorded_rates) =
        run_alternating(ROUNDS, async || rate_with_events("1").await, async || rate_with_events("0").await)
            .await?;
    ensure!(recorder.failure().is_none(), "{:?}", recorder.failure());

    let loss_percent = |(with, without): (&f64, &f64)| 100.0 * (1.0 - with / without);
    let costs: Vec<f64> = rates.iter().zip(&unrecorded_rates).map(loss_percent).collect();
    let cost =
        Figure::new("record_cost", "connections that a lease loses to their record", median(&costs), "%");
    let rate = Figure::new("record_rate", "recorded connections of one core", median(&rates), "a second");
    Ok(vec![cost.runs(&costs).at_most(MAX_COST_PERCENT), rate.runs(&rates)])
}

/// A container on a bridge of a host, which translates its address on the way to a server.
fn connect_namespaces() -> Result<[Namespace; 3]> {
    let (container, host, server) =
        (Namespace::create("container")?, Namespace::create("host")?, Namespace::create("server")?);
    let of_host = format!(
        "set -e
        ip link add br0 up type bridge
        ip link add in0 up master br0 type veth peer name eth0 netns {}
        ip link add out0 up type veth peer name eth0 netns {}
        ip addr add 10.201.0.1/24 dev br0
        ip addr add 203.0.113.1/24 dev out0
        echo 1 > /proc/sys/net/ipv4/ip_forward
        iptables -t nat -A POSTROUTING -o out0 -j MASQUERADE",
        container.name(),
        server.name()
    );
    ensure!(host.command("sh").args(["-c", &of_host]).status()?.success(), "the host cannot be set up");
    for (namespace, address) in [(&container, CONTAINER), (&server, SERVER)] {
        namespace.ip(&["addr", "add", &format!("{address}/24"), "dev", "eth0"])?;
        namespace.ip(&["link", "set", "eth0", "up"])?;
    }
    container.ip(&["route", "add", "default", "via", "10.201.0.1"])?;
    Ok([container, host, server])
}

/// By this thread's processor time. The kernel does all its work for a packet in the thread that sends it, so that
/// includes the report to the recorder, and excludes other programs.
fn connections_per_second(listener: &TcpListener) -> Result<f64> {
    let start = thread_cpu_time()?;
    for _ in 0..CONNECTIONS {
        let client = TcpStream::connect((SERVER, 80))?;
        // A reset frees the port at once.
        setsockopt(&client, sockopt::Linger, &nix::libc::linger { l_onoff: 1, l_linger: 0 })?;
        let accepted = listener.accept()?;
        drop((client, accepted));
    }
    Ok(f64::from(CONNECTIONS) / (thread_cpu_time()? - start).as_secs_f64())
}
