//! The status of light nodes, for their provider's owner.

use iono_host::subnet::LightNodeOffer;
use iono_primitives::LightNodeId;
use iono_time::Timestamp;
use serde::{Deserialize, Serialize};

use super::Gateway;

/// A light node as `provider gateway` shows it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LightNodeStatus {
    /// The light node's id.
    #[serde(rename = "fizz")]
    pub id: LightNodeId,
    /// Name and version of the light node's software.
    pub software: String,
    /// The address that the light node connects from.
    pub address: Option<String>,
    /// Unix time since when the light node is out of reach, if it is.
    pub lost_since: Option<u64>,
    /// The light node's capacity for new leases.
    pub offer: LightNodeOffer,
    /// Leases with ingress through this gateway.
    pub leases: usize,
    /// Number of leases that the light node has started since this gateway started.
    pub begun: u32,
    /// How often the light node was lost while it served a lease, since this gateway started.
    pub dropped: u32,
    /// Number of checks that the light node has passed since this gateway started.
    pub passed: u32,
    /// Number of checks that the light node has failed since this gateway started.
    pub failed: u32,
    /// Bytes of streams that the light node has sent since it or the gateway started.
    pub sent: u64,
    /// Bytes of streams that the light node has received since it or the gateway started.
    pub received: u64,
}

impl Gateway {
    /// All light nodes that have connected since the start, by id.
    #[must_use]
    pub fn status(&self) -> Vec<LightNodeStatus> {
        let members = self.members();
        let mut all: Vec<LightNodeStatus> = members
            .iter()
            .map(|(id, member)| {
                let session = self.tunnel.session(member.pin);
                let traffic = session.as_ref().map(|session| session.traffic());
                LightNodeStatus {
                    id: *id,
                    software: member.software.clone(),
                    address: session.and_then(|session| session.address()).map(|at| at.to_string()),
                    lost_since: member.lost_since.map(Timestamp::as_secs),
                    offer: member.offer.clone(),
                    leases: member.leases.len(),
                    begun: member.history.begun,
                    dropped: member.history.dropped,
                    passed: member.history.passed,
                    failed: member.history.failed,
                    sent: traffic.as_ref().map_or(0, |traffic| traffic.received()),
                    received: traffic.as_ref().map_or(0, |traffic| traffic.sent()),
                }
            })
            .collect();
        all.sort_by_key(|node| node.id);
        all
    }
}
