//! Keeps connections to endpoints that strangers have registered out of this machine and its private networks.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

/// IPv4 networks that the internet does not route (IANA's special-purpose registry), with their prefix lengths.
pub const RESERVED_V4: [([u8; 4], u32); 13] = [
    ([0, 0, 0, 0], 8),
    ([10, 0, 0, 0], 8),
    ([100, 64, 0, 0], 10),
    ([127, 0, 0, 0], 8),
    ([169, 254, 0, 0], 16),
    ([172, 16, 0, 0], 12),
    ([192, 0, 0, 0], 24),
    ([192, 0, 2, 0], 24),
    ([192, 168, 0, 0], 16),
    ([198, 18, 0, 0], 15),
    ([198, 51, 100, 0], 24),
    ([203, 0, 113, 0], 24),
    ([224, 0, 0, 0], 3),
];

/// Whether an address is one of the internet: not private, loopback, link-local, multicast or otherwise reserved.
#[must_use]
pub fn is_public(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(address) => is_public_v4(address),
        IpAddr::V6(address) => is_public_v6(address),
    }
}

fn is_public_v4(address: Ipv4Addr) -> bool {
    let is_in = |(network, bits): &([u8; 4], u32)| {
        (address.to_bits() ^ u32::from_be_bytes(*network)).leading_zeros() >= *bits
    };
    !RESERVED_V4.iter().any(is_in)
}

fn is_public_v6(address: Ipv6Addr) -> bool {
    let inner = |high: u16, low: u16| Ipv4Addr::from_bits(u32::from(high) << 16 | u32::from(low));
    match address.segments() {
        // NAT64 and 6to4 lead to an IPv4 address.
        [0x64, 0xff9b, 0, 0, 0, 0, high, low] | [0x2002, high, low, ..] => is_public_v4(inner(high, low)),
        // Protocols such as Teredo, and documentation.
        [0x2001, 0..0x200 | 0xdb8, ..] | [0x3fff, ..] => false,
        [first, ..] => (0x2000..0x4000).contains(&first),
    }
}

/// The public addresses of a name, with port 0. Connect to these, since the name may change them at any time.
///
/// # Errors
/// When the name is unknown, or has only other addresses.
pub async fn resolve_public(name: &str) -> io::Result<Vec<SocketAddr>> {
    let found = tokio::net::lookup_host((name, 0)).await?;
    let public: Vec<SocketAddr> = found.filter(|address| is_public(address.ip())).collect();
    if public.is_empty() { Err(refusal(name)) } else { Ok(public) }
}

/// Checks the host of a URL that [`resolve_public`] will not see: an address, or a name that a proxy resolves. A name
/// that is unknown here is left to the proxy.
///
/// # Errors
/// When it is not public.
pub async fn refuse_private(host: &str, is_proxied: bool) -> io::Result<()> {
    let is_private = match host.trim_matches(['[', ']']).parse() {
        Ok(address) => !is_public(address),
        Err(_) if is_proxied => {
            let found = tokio::net::lookup_host((host, 0)).await;
            found.is_ok_and(|mut found| found.any(|address| !is_public(address.ip())))
        }
        Err(_) => false,
    };
    if is_private { Err(refusal(host)) } else { Ok(()) }
}

fn refusal(host: &str) -> io::Error {
    io::Error::new(io::ErrorKind::PermissionDenied, format!("{host} is no public address"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_of_the_internet_are_public() {
        let public = "1.1.1.1 100.63.255.255 100.128.0.0 172.15.255.255 172.32.0.0 223.255.255.255 \
                      2606:4700::1 2001:4860::1 ::ffff:1.1.1.1 64:ff9b::101:101 2002:101:101::";
        let others = "0.0.0.0 10.1.2.3 100.64.0.0 100.127.255.255 127.0.0.2 169.254.1.1 172.16.0.0 172.31.255.255 \
                      192.168.0.1 198.19.0.1 224.0.0.1 255.255.255.255 :: ::1 ::10.0.0.1 fc00::1 fd12::1 fe80::1 \
                      ff02::1 ::ffff:127.0.0.1 64:ff9b::a00:1 64:ff9b:1::1 2002:c0a8:1:: 2001::1 2001:db8::1";
        for (addresses, expected) in [(public, true), (others, false)] {
            for address in addresses.split(' ') {
                assert_eq!(address.parse().map(is_public), Ok(expected), "{address}");
            }
        }
    }
}
