//! A lease's place in a private network.

use std::net::{Ipv4Addr, SocketAddr};

use alloy::primitives::B256;
use serde::{Deserialize, Serialize};

/// Joins a lease to a private network, or replaces its peers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct NetworkRequest {
    /// Its number in the network. Its replicas get the addresses `100.96.NUMBER.1` and following.
    pub number: u8,
    /// The other leases. Without this field they stay as they are.
    pub peers: Option<Vec<NetworkPeer>>,
}

/// How a lease of a private network is reached by WireGuard.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct NetworkPeer {
    /// Its number in the network.
    pub number: u8,
    /// Its public key.
    #[cfg_attr(test, schema(value_type = String))]
    pub public_key: B256,
    /// Address and UDP port.
    #[cfg_attr(test, schema(value_type = String))]
    pub endpoint: SocketAddr,
}

/// A lease in a private network.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct NetworkStatus {
    /// What the other leases need to know of it.
    pub member: NetworkPeer,
    /// The addresses of its replicas.
    pub replicas: Vec<ReplicaAddress>,
    /// The numbers of the peers that have answered.
    pub connected: Vec<u8>,
    /// The numbers of the others.
    pub unconnected: Vec<u8>,
}

/// A replica's address in a private network.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct ReplicaAddress {
    /// Its service.
    pub service: String,
    /// Its number there.
    pub replica: u32,
    /// The address.
    #[cfg_attr(test, schema(value_type = String))]
    pub address: Ipv4Addr,
}

impl NetworkRequest {
    /// Most leases of a network, and most replicas of each.
    pub const MAX_MEMBERS: usize = 64;

    /// An address of the lease with this number; `host` is 1 for its first replica.
    #[must_use]
    pub const fn address(number: u8, host: u8) -> Ipv4Addr {
        Ipv4Addr::new(100, 96, number, host)
    }
}
