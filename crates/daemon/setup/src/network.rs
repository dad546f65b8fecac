//! This machine's own addresses, and its free ports. Nothing is sent to find them.

#[cfg(test)]
mod tests;

use std::net::{Ipv4Addr, SocketAddr, TcpListener};

use anyhow::{Context as _, Result};
use url::{Host, Url};

/// The kernel's table of IPv4 routes, which has the addresses of all interfaces.
const ROUTES_FILE: &str = "/proc/net/fib_trie";
/// The number of ports that are tried after a preferred one.
const PORTS_TO_TRY: usize = 100;

/// Parses the value of `--host`.
pub(crate) fn parse_host(text: &str) -> Result<Host, String> {
    if let Ok(address) = text.parse() {
        return Ok(Host::Ipv6(address));
    }
    Host::parse(text).map_err(|_| "give a name or an IP address, without a scheme or a port".to_owned())
}

/// Whether a URL leads to this machine itself.
pub(crate) fn is_loopback(url: &Url) -> bool {
    match url.host() {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    }
}

/// The first public address of this machine's interfaces. A machine behind a router has none.
pub(crate) fn public_address() -> Option<Ipv4Addr> {
    let routes = std::fs::read_to_string(ROUTES_FILE).ok()?;
    own_addresses(&routes).into_iter().find(|address| iono_net::is_public((*address).into()))
}

/// Parses this machine's addresses from the kernel's routing table, where `/32 host LOCAL` follows each of them.
fn own_addresses(routes: &str) -> Vec<Ipv4Addr> {
    let lines: Vec<&str> = routes.lines().map(str::trim).collect();
    let own = lines.windows(2).filter(|pair| pair[1] == "/32 host LOCAL");
    own.filter_map(|pair| pair[0].strip_prefix("|-- ")?.parse().ok()).collect()
}

/// The loopback address with the preferred port, or with the next one that is free.
pub fn free_loopback(preferred_port: u16) -> Result<SocketAddr> {
    let ports = (preferred_port..=u16::MAX).take(PORTS_TO_TRY);
    let mut addresses = ports.map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
    addresses
        .find(|address| TcpListener::bind(address).is_ok())
        .with_context(|| format!("none of the {PORTS_TO_TRY} ports from {preferred_port} on is free"))
}
