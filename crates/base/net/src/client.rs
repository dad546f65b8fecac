//! Decides which addresses count as one client.

use std::net::{IpAddr, Ipv6Addr};

#[cfg(test)]
mod tests;

/// The first 64 bits of an IPv6 address, which name its network.
const IPV6_NETWORK_MASK: u128 = u128::MAX << 64;

/// Returns what limits per client count by: an IPv4 address, or the /64 network of an IPv6 address. One machine
/// usually has a whole /64, and could otherwise escape every limit by changing its address.
#[must_use]
pub fn client_of(address: IpAddr) -> IpAddr {
    // A socket for both families reports IPv4 clients as `::ffff:a.b.c.d`, and these all lie in one /64.
    match address.to_canonical() {
        IpAddr::V4(address) => address.into(),
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & IPV6_NETWORK_MASK).into(),
    }
}
