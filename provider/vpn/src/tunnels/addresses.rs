//! The interfaces of the namespace, and their networks.

use std::net::{Ipv4Addr, Ipv6Addr};
use std::ops::RangeInclusive;

/// The numbers that devices can have.
pub(crate) const NUMBERS: RangeInclusive<u16> = 2..=65_001;
/// The number of the exit in a tunnel, and of the host on the link.
pub(super) const GATEWAY: u16 = 1;
/// The port in the namespace to which the firewall leads requests to the API.
pub(super) const API_PORT: u16 = 7_420;
/// The port in the namespace to which the firewall leads requests for the status page. Listening at port 80 would take
/// another capability.
pub(super) const STATUS_PAGE_PORT: u16 = 8_080;

pub(crate) const WIREGUARD: Network = Network { interface: "iono-wg", prefix: [10, 213, 0], bits: 16 };
pub(super) const OPENVPN: Network = Network { interface: "iono-ovpn", prefix: [10, 214, 0], bits: 16 };
/// The network that links the namespace to the host. It is the only one that is visible on the host.
pub(super) const LINK: Network = Network { interface: "iono-vpn", prefix: [198, 18, 213], bits: 30 };

/// The number of the device that has this address in either tunnel.
pub(super) fn number_of(address: Ipv4Addr) -> u16 {
    let [.., high, low] = address.octets();
    u16::from_be_bytes([high, low])
}

pub(crate) struct Network {
    pub(super) interface: &'static str,
    prefix: [u8; 3],
    bits: u8,
}

impl Network {
    /// The addresses of the member of this network that has the number.
    pub(crate) fn addresses(&self, number: u16) -> (Ipv4Addr, Ipv6Addr) {
        let [first, second, third] = self.prefix;
        let v4 = Ipv4Addr::from_bits(u32::from_be_bytes([first, second, third, 0]) + u32::from(number));
        (v4, Ipv6Addr::new(0xfd69, 0x6f6e, 0x6f00, second.into(), 0, 0, 0, number))
    }

    /// Lines for `ip -batch` that give the interface these addresses, and start it.
    pub(super) fn setup(&self, number: u16) -> String {
        let Self { interface, bits, .. } = self;
        let (v4, v6) = self.addresses(number);
        format!(
            "address add {v4}/{bits} dev {interface}\n\
             address add {v6}/64 dev {interface} nodad\n\
             link set {interface} up\n"
        )
    }
}
