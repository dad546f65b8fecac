//! What the counters of a lease's chains mean. A rule's comment says what it counts: each limit has a rule that drops
//! packets, and the chain's last rule, its seal, counts what no rule has dropped.

use serde::{Deserialize, Serialize};

use super::chains::{BANDWIDTH, CLOSED_PORT, CONNECTIONS, PASSED, chain_names};
use super::listing::Listing;

/// What a lease's chains have counted since they were last written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Counters {
    /// Bytes that it sent and received, with their headers.
    pub passed_bytes: u64,
    /// Attempts to connect to a closed port.
    pub closed_port_drops: u64,
    /// Attempts to connect beyond the allowed rate.
    pub connection_drops: u64,
    /// Packets beyond the bandwidth.
    pub bandwidth_drops: u64,
}

impl Counters {
    pub(super) fn of(listing: &Listing, name: &str) -> Self {
        let (chains, _) = chain_names(name);
        let mut counters = Self::default();
        for rule in chains.iter().flat_map(|chain| listing.rules_of(chain)) {
            match rule.comment() {
                CLOSED_PORT => counters.closed_port_drops += rule.packets,
                CONNECTIONS => counters.connection_drops += rule.packets,
                BANDWIDTH => counters.bandwidth_drops += rule.packets,
                seal if seal.starts_with(PASSED) => counters.passed_bytes += rule.bytes,
                _ => {}
            }
        }
        counters
    }
}
