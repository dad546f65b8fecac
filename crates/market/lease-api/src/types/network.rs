//! A lease's place in a private network.

use std::net::{Ipv4Addr, SocketAddr};

use alloy_primitives::B256;
use serde::{Deserialize, Serialize};

/// Joins a lease to a private network, or replaces its peers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NetworkRequest {
    /// The lease's number in the network. Its replicas get the addresses `100.96.NUMBER.1` and following.
    pub number: u8,
    /// The other leases of the network. Without this field the peers stay as they are.
    pub peers: Option<Vec<NetworkPeer>>,
}

/// How a lease of a private network is reached by WireGuard.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NetworkPeer {
    /// The lease's number in the network.
    pub number: u8,
    /// The lease's public key for the tunnel.
    #[cfg_attr(test, schemars(with = "String"))]
    pub public_key: B256,
    /// Address and UDP port at which the lease is reached.
    #[cfg_attr(test, schemars(with = "String"))]
    pub endpoint: SocketAddr,
}

/// A lease in a private network.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NetworkStatus {
    /// What the other leases need to know to reach this lease.
    pub member: NetworkPeer,
    /// The addresses of the lease's replicas in the network.
    pub replicas: Vec<ReplicaAddress>,
    /// The numbers of the peers that have answered.
    pub connected: Vec<u8>,
    /// The numbers of the peers that have not answered.
    pub unconnected: Vec<u8>,
}

/// A replica's address in a private network.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ReplicaAddress {
    /// Name of the service.
    pub service: String,
    /// Number of the replica within its service, from 0.
    pub replica: u32,
    /// The replica's IPv4 address in the private network.
    #[cfg_attr(test, schemars(with = "String"))]
    pub address: Ipv4Addr,
}

impl NetworkRequest {
    /// Maximum number of leases in a private network, and of replicas in each of them.
    pub const MAX_MEMBERS: usize = 64;

    /// An address of the lease with this number; `host` is 1 for its first replica.
    #[must_use]
    pub const fn address(number: u8, host: u8) -> Ipv4Addr {
        Ipv4Addr::new(100, 96, number, host)
    }
}
