//! Keeps connections to endpoints that strangers have named out of this machine and its private networks.

use std::error::Error;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::{fmt, io};

use crate::networks::{DOCUMENTATION_NETWORKS, is_in_private_network};

#[cfg(test)]
mod tests;

/// Whether an address is one of the internet: not private, loopback, link-local, multicast or otherwise reserved.
#[must_use]
pub fn is_public(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(address) => is_public_v4(address),
        IpAddr::V6(address) => is_public_v6(address),
    }
}

fn is_public_v4(address: Ipv4Addr) -> bool {
    let is_for_examples = DOCUMENTATION_NETWORKS.iter().any(|network| network.contains(address));
    !is_for_examples && !is_in_private_network(address)
}

fn is_public_v6(address: Ipv6Addr) -> bool {
    let embedded = |high: u16, low: u16| Ipv4Addr::from_bits(u32::from(high) << 16 | u32::from(low));
    match address.segments() {
        // A NAT64 gateway (RFC 6052) forwards to the IPv4 address in the last 32 bits.
        [0x64, 0xff9b, 0, 0, 0, 0, high, low] => is_public_v4(embedded(high, low)),
        // 6to4 (RFC 3056) forwards to the IPv4 address after its prefix.
        [0x2002, high, low, ..] => is_public_v4(embedded(high, low)),
        // These belong to protocols such as Teredo (RFC 2928).
        [0x2001, 0..0x200, ..] => false,
        // These are for examples (RFC 3849 and 9637).
        [0x2001, 0xdb8, ..] | [0x3fff, ..] => false,
        // Only 2000::/3 is assigned to the internet (RFC 4291).
        [first, ..] => (0x2000..0x4000).contains(&first),
    }
}

/// Returns the public addresses of a name, with port 0. Connect to these and not to the name, since its owner can
/// point it to a private address at any time.
///
/// # Errors
/// When the name is unknown, or with a [`PrivateAddress`] when it has no public address.
pub async fn resolve_public(name: &str) -> io::Result<Vec<SocketAddr>> {
    let found = tokio::net::lookup_host((name, 0)).await?;
    let public: Vec<SocketAddr> = found.filter(|address| is_public(address.ip())).collect();
    if public.is_empty() { Err(refusal(name)) } else { Ok(public) }
}

/// Checks the host of a URL that [`resolve_public`] will not see: an address, or a name that a proxy resolves. A name
/// that is unknown here is left to the proxy.
///
/// # Errors
/// With a [`PrivateAddress`] when it is not public.
pub async fn refuse_private(host: &str, is_proxied: bool) -> io::Result<()> {
    let is_private = match host.trim_matches(['[', ']']).parse() {
        Ok(address) => !is_public(address),
        Err(_) if is_proxied => has_private_address(host).await,
        Err(_) => false,
    };
    if is_private { Err(refusal(host)) } else { Ok(()) }
}

async fn has_private_address(name: &str) -> bool {
    let Ok(mut found) = tokio::net::lookup_host((name, 0)).await else { return false };
    found.any(|address| !is_public(address.ip()))
}

fn refusal(host: &str) -> io::Error {
    io::Error::new(io::ErrorKind::PermissionDenied, PrivateAddress { host: host.to_owned() })
}

/// A host was refused because it is not public.
#[derive(Debug)]
pub struct PrivateAddress {
    /// The name or address that was refused.
    pub host: String,
}

impl PrivateAddress {
    /// Finds this refusal among an error and its causes.
    #[must_use]
    pub fn cause_of<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a Self> {
        if let Some(refusal) = error.downcast_ref::<Self>() {
            return Some(refusal);
        }
        // The `source` of an `io::Error` skips the error that it wraps.
        match error.downcast_ref::<io::Error>() {
            Some(wrapper) => Self::cause_of(wrapper.get_ref()?),
            None => Self::cause_of(error.source()?),
        }
    }
}

impl fmt::Display for PrivateAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is no public address", self.host)
    }
}

impl Error for PrivateAddress {}
