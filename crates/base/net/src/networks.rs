//! The IPv4 networks that the internet does not route, from IANA's registry of special-purpose addresses.

use std::fmt;
use std::net::Ipv4Addr;

/// The networks that can lead into a machine or its local network. Firewalls keep tenants out of them.
pub const PRIVATE_NETWORKS: [Ipv4Network; 11] = [
    Ipv4Network::new([0, 0, 0, 0], 8),      // This host (RFC 1122).
    Ipv4Network::new([10, 0, 0, 0], 8),     // Private use (RFC 1918).
    Ipv4Network::new([100, 64, 0, 0], 10),  // Carrier-grade NAT (RFC 6598).
    Ipv4Network::new([127, 0, 0, 0], 8),    // Loopback (RFC 1122).
    Ipv4Network::new([169, 254, 0, 0], 16), // Link-local, where clouds serve credentials (RFC 3927).
    Ipv4Network::new([172, 16, 0, 0], 12),  // Private use (RFC 1918).
    Ipv4Network::new([192, 0, 0, 0], 24),   // Protocol assignments (RFC 6890).
    Ipv4Network::new([192, 168, 0, 0], 16), // Private use (RFC 1918).
    Ipv4Network::new([198, 18, 0, 0], 15),  // Benchmarks (RFC 2544).
    Ipv4Network::new([224, 0, 0, 0], 4),    // Multicast (RFC 5771).
    Ipv4Network::new([240, 0, 0, 0], 4),    // Reserved, and broadcast (RFC 1112).
];

/// The networks for examples (RFC 5737). They are not public, but tenants' firewalls leave them open, so that they
/// can stand in for the internet where such a firewall is tested.
pub const DOCUMENTATION_NETWORKS: [Ipv4Network; 3] = [
    Ipv4Network::new([192, 0, 2, 0], 24),
    Ipv4Network::new([198, 51, 100, 0], 24),
    Ipv4Network::new([203, 0, 113, 0], 24),
];

/// A block of IPv4 addresses. It is displayed as `10.0.0.0/8`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ipv4Network {
    /// The first address.
    pub address: Ipv4Addr,
    /// The number of leading bits that all its addresses share.
    pub prefix_bits: u8,
}

impl Ipv4Network {
    const fn new(octets: [u8; 4], prefix_bits: u8) -> Self {
        Self { address: Ipv4Addr::from_octets(octets), prefix_bits }
    }

    /// Whether an address lies in this network.
    #[must_use]
    pub fn contains(self, address: Ipv4Addr) -> bool {
        let differing_bits = address.to_bits() ^ self.address.to_bits();
        differing_bits.leading_zeros() >= u32::from(self.prefix_bits)
    }
}

impl fmt::Display for Ipv4Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.address, self.prefix_bits)
    }
}

/// Whether a firewall that blocks [`PRIVATE_NETWORKS`] blocks this address. To decide whether a daemon may connect
/// to an address, use [`is_public`](crate::is_public).
#[must_use]
pub fn is_in_private_network(address: Ipv4Addr) -> bool {
    PRIVATE_NETWORKS.iter().any(|network| network.contains(address))
}
