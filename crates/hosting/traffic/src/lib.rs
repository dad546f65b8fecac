//! What the kernel of one machine does about the traffic of leases: it enforces their limits ([`Firewall`]), and tells
//! which connections they open ([`Recorder`]). The Docker runtime and the guard of a cluster's node are built on this.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod firewall;
mod node_guard;
mod record;

pub use firewall::{Attachment, Chain, Counters, Firewall, FirewallError, TrafficRules, chain_names};
pub use node_guard::{GuardedLease, NodeState};
pub use record::{
    ConnectionQuery, Findings, Flow, LeaseDirectory, RecordedConnection, Recorder, Retention, find,
    remove_record,
};
