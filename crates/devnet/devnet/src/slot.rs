//! Several devnets can run on one machine. A *slot* is the set of ports and addresses that one of them uses, apart from
//! its chain's port. Devnets in different slots share none of them.
//!
//! The names of containers, Docker networks, bridges and firewall chains need no slot. They derive from the chain id,
//! which each devnet draws at random.

use std::net::Ipv4Addr;
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

#[cfg(test)]
mod tests;

/// Number of slots besides the usual one.
pub(crate) const NUMBERED_SLOTS: u8 = 22;
/// The first port of the numbered slots. The ports of numbered slots lie above those that Linux gives to outgoing
/// connections, which end at 60999.
pub(crate) const FIRST_NUMBERED_PORT: u16 = 61_000;

const PORTS_PER_SLOT: u16 = 200;
/// Number of ports for daemons in a numbered slot. A numbered slot begins with the daemons' ports, of which a devnet
/// with all services takes 36. Those for Shadowsocks follow, and then those for the leases of five providers.
const DAEMON_PORTS: u16 = 50;
const SHADOWSOCKS_PORTS: u16 = 50;
const LEASE_PORTS_PER_PROVIDER: u16 = 20;

/// The daemons' ports in the usual slot. The daemons keep clear of their shipped ports, so that a user can add a
/// provider of their own.
const USUAL_DAEMON_PORTS: RangeInclusive<u16> = 8600..=8999;
const USUAL_FIRST_LEASE_PORT: u16 = 20_000;
const USUAL_LEASE_PORTS_PER_PROVIDER: u16 = 100;
/// The ports for Shadowsocks in the usual slot. The exit's shipped range includes the ports that the devnet's providers
/// give to leases.
const USUAL_SHADOWSOCKS_PORTS: RangeInclusive<u16> = 21_000..=21_999;

/// Leases get addresses in a network `10.N.0.0/16`, where N is one of this many values from [`FIRST_NETWORK`] on. These
/// networks lie below the range in the shipped configuration, which a user's own provider on this machine may have.
const NETWORKS: u64 = 28;
const FIRST_NETWORK: u64 = 100;
/// The distance between the subnets of two providers. Each provider has a /20, which takes this many values of the
/// third byte.
const SUBNET_STEP: u32 = 16;
/// The third byte of a numbered slot's first subnet. The usual slot has the lower half of a network, and a numbered one
/// the upper half.
const FIRST_NUMBERED_SUBNET: u32 = 128;
/// The link of hosted services has a /30.
const ADDRESSES_PER_LINK: u8 = 4;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Slot {
    /// The slot of the devnet whose chain has the usual port.
    #[default]
    Usual,
    /// The slot of any other devnet. The number is below [`NUMBERED_SLOTS`].
    Numbered(u8),
}

/// The link over which containers reach the devnet's ports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OutsideLink {
    /// The name of the link. Providers would take a name that begins with `iono` for the bridge of a lease.
    pub(crate) name: String,
    /// The address of the link's end on this machine.
    pub(crate) machine_address: Ipv4Addr,
    /// The address that containers connect to.
    pub(crate) address: Ipv4Addr,
}

impl Slot {
    pub(crate) fn daemon_ports(self) -> RangeInclusive<u16> {
        match self {
            Self::Usual => USUAL_DAEMON_PORTS,
            Self::Numbered(number) => ports_from(first_port(number), DAEMON_PORTS),
        }
    }

    pub(crate) fn shadowsocks_ports(self) -> RangeInclusive<u16> {
        match self {
            Self::Usual => USUAL_SHADOWSOCKS_PORTS,
            Self::Numbered(number) => ports_from(first_port(number) + DAEMON_PORTS, SHADOWSOCKS_PORTS),
        }
    }

    /// The ports that a provider gives to leases. Providers are numbered from 1.
    pub(crate) fn lease_ports(self, provider_number: u32) -> RangeInclusive<u16> {
        let (first, per_provider) = match self {
            Self::Usual => (USUAL_FIRST_LEASE_PORT, USUAL_LEASE_PORTS_PER_PROVIDER),
            Self::Numbered(number) => {
                (first_port(number) + DAEMON_PORTS + SHADOWSOCKS_PORTS, LEASE_PORTS_PER_PROVIDER)
            }
        };
        let earlier_providers = (provider_number - 1) as u16;
        ports_from(first + earlier_providers * per_provider, per_provider)
    }

    /// The subnet from which a provider gives addresses to leases.
    pub(crate) fn lease_addresses(self, chain_id: u64, provider_number: u32) -> String {
        let (network, first_subnet) = match self {
            // A stopped devnet in another home may have the usual slot too, and Docker keeps its networks. Choosing by
            // the random chain id makes an overlap with them unlikely.
            Self::Usual => (chain_id % NETWORKS, 0),
            Self::Numbered(number) => (u64::from(number), FIRST_NUMBERED_SUBNET),
        };
        let second_byte = FIRST_NETWORK + network;
        let third_byte = first_subnet + (provider_number - 1) * SUBNET_STEP;
        format!("10.{second_byte}.{third_byte}.0/20")
    }

    pub(crate) fn outside_link(self) -> OutsideLink {
        let (name, block) = match self {
            Self::Usual => ("devnet-outside".to_owned(), 0),
            Self::Numbered(number) => (format!("devnet-out-{number}"), number + 1),
        };
        let address_in_block = |index| Ipv4Addr::new(198, 51, 100, block * ADDRESSES_PER_LINK + index);
        OutsideLink { name, machine_address: address_in_block(1), address: address_in_block(2) }
    }
}

/// All ports of a numbered slot.
pub(crate) fn all_ports(number: u8) -> RangeInclusive<u16> {
    ports_from(first_port(number), PORTS_PER_SLOT)
}

fn first_port(number: u8) -> u16 {
    FIRST_NUMBERED_PORT + u16::from(number) * PORTS_PER_SLOT
}

fn ports_from(first: u16, count: u16) -> RangeInclusive<u16> {
    first..=first + count - 1
}
