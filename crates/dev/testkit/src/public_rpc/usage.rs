//! What an RPC service would charge for the use of an endpoint, in Alchemy's compute units.

use std::collections::BTreeMap;

/// The price of a byte that a subscription delivers.
const UNITS_PER_PUSHED_BYTE: f64 = 0.04;

/// The use of an endpoint and of its WebSocket.
#[derive(Debug, Clone, Default)]
pub struct RpcUsage {
    /// The number of requests by method.
    pub requests: BTreeMap<String, usize>,
    /// The size of all notifications, lost ones included.
    pub pushed_bytes: usize,
}

impl RpcUsage {
    pub(super) fn add_request(&mut self, method: &str) {
        *self.requests.entry(method.to_owned()).or_default() += 1;
    }

    /// The number of all requests.
    #[must_use]
    pub fn request_count(&self) -> usize {
        self.requests.values().sum()
    }

    /// The price of the requests and the notifications.
    #[must_use]
    pub fn units(&self) -> f64 {
        let for_requests: usize = self.requests.iter().map(|(method, count)| price_of(method) * count).sum();
        for_requests as f64 + self.pushed_bytes as f64 * UNITS_PER_PUSHED_BYTE
    }
}

fn price_of(method: &str) -> usize {
    match method {
        "eth_chainId" => 0,
        "eth_blockNumber" => 10,
        "eth_call" => 26,
        "eth_sendRawTransaction" => 40,
        "eth_getLogs" => 60,
        _ => 20,
    }
}
