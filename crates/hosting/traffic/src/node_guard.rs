//! What a provider tells the guard on a node of its cluster. A guard is the process on each node that sets the
//! firewall's limits for leases, and records their connections.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use iono_primitives::LeaseId;
use serde::{Deserialize, Serialize};

use crate::{Retention, TrafficRules};

/// Everything that the guard has to enforce and record. It replaces the state before it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeState {
    /// The provider, so that the guards of several can share a node.
    pub owner: String,
    /// How much of the record of connections is kept.
    pub retention: Retention,
    /// The leases with pods on the node.
    pub leases: Vec<GuardedLease>,
}

/// A lease with pods on a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GuardedLease {
    /// Id of the lease.
    pub lease: LeaseId,
    /// The addresses of its pods on this node.
    pub local: BTreeSet<Ipv4Addr>,
    /// The addresses of its pods on all nodes.
    pub peers: BTreeSet<Ipv4Addr>,
    /// The limits on the lease's traffic.
    pub rules: TrafficRules,
    /// Whether its network is cut.
    pub is_cut: bool,
}
