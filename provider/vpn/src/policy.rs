//! What devices may reach. The firewall of the tunnels and the Shadowsocks server apply the same lists.

use std::net::{IpAddr, SocketAddr};

use anyhow::Result;
use ipnet::IpNet;

use crate::config::ExitSettings;

/// The port of mail servers is never open, since spam would get the exit's address blocked.
const SMTP: u16 = 25;
/// What is blocked besides the private and documentation networks of IPv4.
const RESERVED_NETWORKS: &[&str] = &[
    // Azure's address of the host.
    "168.63.129.16/32",
    // All of IPv6 outside of 2000::/3.
    "::/3",
    "4000::/2",
    "8000::/1",
    // IETF's protocols, and 6to4.
    "2001::/23",
    "2002::/16",
    // Documentation.
    "2001:db8::/32",
    "3fff::/16",
];

/// Which addresses and ports devices may reach. The default allows nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Policy {
    pub(crate) blocked: Vec<IpNet>,
    pub(crate) ports: Vec<(u16, u16)>,
}

impl Policy {
    /// Builds the policy from the settings. `own` has the addresses of this machine, with the networks that they are
    /// in.
    pub(crate) fn new(settings: &ExitSettings, own: impl IntoIterator<Item = IpNet>) -> Result<Self> {
        let mut blocked = settings.blocked_networks()?;
        for network in iono_net::PRIVATE_NETWORKS.into_iter().chain(iono_net::DOCUMENTATION_NETWORKS) {
            blocked.push(IpNet::new(network.address.into(), network.prefix_bits)?);
        }
        for network in RESERVED_NETWORKS {
            blocked.push(network.parse()?);
        }
        blocked.extend(own);
        Ok(Self { blocked: IpNet::aggregate(&blocked), ports: open_ports(settings) })
    }

    pub(crate) fn allows(&self, target: SocketAddr) -> bool {
        let is_port_open = self.ports.iter().any(|(first, last)| (*first..=*last).contains(&target.port()));
        is_port_open && !self.blocks(target.ip())
    }

    fn blocks(&self, address: IpAddr) -> bool {
        self.blocked.iter().any(|network| network.contains(&address.to_canonical()))
    }
}

/// The first and last port of each range that the settings open, without [`SMTP`].
pub(crate) fn open_ports(settings: &ExitSettings) -> Vec<(u16, u16)> {
    let mut ranges = Vec::new();
    for &(first, last) in &settings.ports {
        let below_smtp = (first, last.min(SMTP - 1));
        let above_smtp = (first.max(SMTP + 1), last);
        ranges.extend([below_smtp, above_smtp]);
    }
    ranges.retain(|(first, last)| first <= last);
    ranges
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn only_open_ports_of_other_public_networks_are_allowed() {
        let mut settings = ExitSettings::default();
        settings.ports = vec![(20, 80), (443, 443)];
        settings.blocked = vec!["46.0.0.7".into(), "2a01::/32".into()];
        let policy =
            Policy::new(&settings, ["45.1.0.2/24", "2a00:45::2/64"].map(|own| own.parse().unwrap())).unwrap();
        let allowed = "45.0.0.1:24 45.0.0.1:26 46.0.0.8:443 [2a00:46::1]:80 [::ffff:45.0.0.1]:80";
        let refused = "45.0.0.1:25 45.0.0.1:81 45.1.0.9:80 46.0.0.7:80 10.0.0.1:80 127.0.0.1:80 0.0.0.0:80 [::1]:80 \
                       [::ffff:45.1.0.2]:80 [2a00:45::9]:80 [2a01::1]:80 [fd00::1]:80 [64:ff9b::a00:1]:80 [2002:a00:1::]:80";
        for (targets, expected) in [(allowed, true), (refused, false)] {
            for target in targets.split(' ') {
                assert_eq!(policy.allows(target.parse().unwrap()), expected, "{target}");
                assert!(!Policy::default().allows(target.parse().unwrap()));
            }
        }
    }
}
