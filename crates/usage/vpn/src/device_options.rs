//! What a user can choose for the profile of a new device.

#[cfg(test)]
mod tests;

use iono_client::{Error, ErrorKind, Result};
use iono_vpn_protocol::wire::MTU;

use crate::profile::{Protocol, Tunnel};

/// The smallest MTU that IPv6 allows. With the tunnel's headers, its packets fit a network link whose own MTU is 1,360
/// bytes.
const SAFE_MTU: u16 = 1_280;

/// The choices for a profile. The default works with every client.
#[derive(Debug, Clone, Copy, Default)]
#[non_exhaustive]
pub struct DeviceOptions {
    /// The largest packet in a tunnel of WireGuard or OpenVPN, from 1,280 to 1,420 bytes. The default is the least.
    pub mtu: Option<u16>,
    /// Whether the profile blocks traffic outside the tunnel. Only `wg-quick` on Linux can use such a profile.
    pub kill_switch: bool,
}

impl DeviceOptions {
    /// Fills in the defaults. It fails if the protocol's profile cannot keep a choice.
    pub(crate) fn for_protocol(self, protocol: Protocol) -> Result<Tunnel> {
        if self.kill_switch && protocol != Protocol::Wireguard {
            return Err(Error::new(ErrorKind::Usage, "only a profile for WireGuard can have a kill switch")
                .hint("use --wireguard, or the kill switch in the settings of your client"));
        }
        let has_tunnel = matches!(protocol, Protocol::Wireguard | Protocol::Openvpn);
        if self.mtu.is_some() && !has_tunnel {
            return Err(Error::new(ErrorKind::Usage, "Shadowsocks has no MTU").hint("leave --mtu out"));
        }
        let mtu = self.mtu.unwrap_or(SAFE_MTU);
        if !(SAFE_MTU..=MTU).contains(&mtu) {
            return Err(Error::new(ErrorKind::Usage, format!("an MTU is from {SAFE_MTU} to {MTU} bytes"))
                .hint("leave --mtu out; on a line of less than 1,360 bytes, use --shadowsocks"));
        }
        Ok(Tunnel { mtu, kill_switch: self.kill_switch })
    }
}
