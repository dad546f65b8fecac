//! The RPCs that a pass may still reach when its money is used up. A user whose traffic all goes through the tunnel
//! needs the chain to pay for more.
//!
//! The user names the addresses, and could name a proxy of its own to get free traffic. So a grant ends soon, and a
//! pass gets only a few until its next top-up.

#[cfg(test)]
mod tests;

use std::net::IpAddr;
use std::time::Duration;

use iono_metered::{Code, ServiceError};
use iono_time::Timestamp;
use iono_vpn_protocol::wire::MAX_RPC_ADDRESSES;

const GRANT_TIME: Duration = Duration::from_mins(15);
const MAX_GRANTS: u32 = 10;

#[derive(Default)]
pub(crate) struct FreeRpcs {
    addresses: Vec<IpAddr>,
    /// When the last grant ends.
    ends_at: Timestamp,
    grants: u32,
}

impl FreeRpcs {
    pub(crate) fn grant(&mut self, addresses: &[IpAddr], now: Timestamp) -> Result<(), ServiceError> {
        if addresses.len() > MAX_RPC_ADDRESSES {
            return Err(Code::Invalid.because(format_args!("it takes {MAX_RPC_ADDRESSES} addresses at most")));
        }
        if self.grants == MAX_GRANTS {
            return Err(Code::Forbidden.because("the pass has asked too often: disconnect for its top-up"));
        }
        // Only plain public addresses get into a script of `nft`, whose failure would restart all tunnels.
        let plain = addresses.iter().map(IpAddr::to_canonical);
        self.addresses = plain.filter(|address| iono_net::is_public(*address)).collect();
        self.ends_at = now + GRANT_TIME;
        self.grants += 1;
        Ok(())
    }

    pub(crate) fn addresses_at(&self, now: Timestamp) -> &[IpAddr] {
        if now < self.ends_at { &self.addresses } else { &[] }
    }
}
