//! Links and routes of the namespace, and what the host has to provide.

use std::net::{IpAddr, UdpSocket};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use iono_vpn::wire::MTU;
use ipnet::IpNet;
use serde::Deserialize;

use super::addresses::{GATEWAY, LINK, OPENVPN, WIREGUARD};
use super::namespace::Namespace;
use super::quotas::MARKED;
use crate::config::ExitSettings;

/// The programs that the tunnels need, each with its Debian package.
const PROGRAMS: [(&str, &str); 5] = [
    ("ip", "iproute2"),
    ("nft", "nftables"),
    ("wg", "wireguard-tools"),
    ("openvpn", "openvpn"),
    ("setpriv", "util-linux"),
];
/// The namespace's number on the link to the host.
const INSIDE: u16 = 2;
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Deserialize)]
struct Interface {
    #[serde(default)]
    addr_info: Vec<InterfaceAddress>,
}

#[derive(Deserialize)]
struct InterfaceAddress {
    local: Option<IpAddr>,
    prefixlen: Option<u8>,
}

/// Fails unless the machine can run the tunnels. It changes no setting of the kernel: forwarding IPv6 can cost a machine its own route.
pub(crate) fn check_machine(settings: &ExitSettings) -> Result<()> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    for (program, package) in PROGRAMS {
        ensure!(
            std::env::split_paths(&path).any(|folder| folder.join(program).is_file()),
            "install {package}, for `{program}`"
        );
    }
    std::fs::File::options().write(true).open("/dev/net/tun").context("cannot open /dev/net/tun")?;
    require_forwarding(settings.outgoing_ipv4.into(), "ipv4/ip_forward")?;
    if let Some(address) = settings.outgoing_ipv6 {
        require_forwarding(address.into(), "ipv6/conf/all/forwarding")?;
    }
    Ok(())
}

/// Fails unless the machine has the outgoing address, and the kernel's setting for its family is on.
fn require_forwarding(outgoing: IpAddr, setting: &str) -> Result<()> {
    UdpSocket::bind((outgoing, 0)).with_context(|| format!("{outgoing} is no address of this machine"))?;
    let value = std::fs::read_to_string(format!("/proc/sys/net/{setting}")).unwrap_or_default();
    ensure!(
        value.trim() == "1",
        "set net.{} to 1; see docs/operating/vpn-exit.md",
        setting.replace('/', ".")
    );
    Ok(())
}

/// The kernel removes the interfaces of an earlier process only after some time.
pub(super) async fn remove_leftovers(host: &Namespace) {
    for network in [LINK, WIREGUARD, OPENVPN] {
        // Usually there is none.
        let _ = host.ip(&format!("link delete {}\n", network.interface)).await;
    }
}

/// Moves the servers' interfaces into the namespace, and links it to the host.
pub(super) async fn connect(host: &Namespace, inside: &Namespace, settings: &ExitSettings) -> Result<()> {
    let link = LINK.interface;
    let thread = inside.thread;
    let mut outer = format!("link add {link} type veth peer name {link} netns {thread}\n");
    outer += &LINK.setup(GATEWAY);
    let mut inner = LINK.setup(INSIDE);
    let mut rules = format!("rule add preference 10 fwmark {MARKED}/{MARKED} lookup main\n");
    for tunnel in [WIREGUARD, OPENVPN] {
        let interface = tunnel.interface;
        outer += &format!("link set {interface} netns {thread}\n");
        inner += &format!("link set {interface} mtu {MTU}\n");
        inner += &tunnel.setup(GATEWAY);
        // Only the firewall marks packets, so without its rules none is routed.
        rules += &format!("rule add preference 20 iif {interface} prohibit\n");
    }
    let (v4, v6) = LINK.addresses(GATEWAY);
    inner += &format!("route add default via {v4}\n");
    if settings.outgoing_ipv6.is_some() {
        inner += &format!("route add ::/0 via {v6}\n");
    }
    host.ip(&outer).await?;
    for family in ["-4", "-6"] {
        inside.run("ip", &[family, "-batch", "-"], &rules).await?;
    }
    inside.ip(&inner).await
}

/// The addresses of the host's interfaces, each with its network.
pub(super) async fn networks_of(host: &Namespace) -> Result<Vec<IpNet>> {
    let interfaces: Vec<Interface> = serde_json::from_str(&host.run("ip", &["-json", "address"], "").await?)?;
    let addresses = interfaces.into_iter().flat_map(|interface| interface.addr_info);
    Ok(addresses.filter_map(|address| IpNet::new(address.local?, address.prefixlen?).ok()).collect())
}

/// The addresses of the exit's endpoint. There are none if its name is unknown here.
pub(super) async fn addresses_of(endpoint: &str) -> Vec<IpNet> {
    match tokio::time::timeout(LOOKUP_TIMEOUT, tokio::net::lookup_host(endpoint)).await {
        Ok(Ok(addresses)) => addresses.map(|address| address.ip().into()).collect(),
        Ok(Err(_)) | Err(_) => Vec::new(),
    }
}
