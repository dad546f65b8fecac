//! The VPN and its SOCKS5 proxy.

mod faults;
mod isolation;
mod money;
mod proxy;
mod scenario;
mod sharing;
mod tunnel;

use iono_e2e::Network;
use iono_e2e::vpn::{PRICE, VpnNetwork};

/// A market with one exit at the usual price.
pub(crate) async fn start() -> VpnNetwork {
    VpnNetwork::start(Network::start().await.unwrap(), PRICE).await.unwrap()
}
