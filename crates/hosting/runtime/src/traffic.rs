//! What a provider asks of an engine about the traffic of its leases, and what it learns.

use std::collections::BTreeMap;

use iono_primitives::LeaseId;
pub use iono_traffic::{ConnectionQuery, Counters, Findings, RecordedConnection, Retention, TrafficRules};

/// The limits of all leases, and how much is recorded of their connections.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TrafficPolicy {
    /// Every lease that runs or may start.
    pub leases: BTreeMap<LeaseId, TrafficRules>,
    /// How much of the record of connections is kept.
    pub retention: Retention,
}

/// What the firewalls have counted.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TrafficReport {
    /// By lease, and by the name of the machine that has counted. Counters begin anew when their rules change.
    pub counters: BTreeMap<LeaseId, BTreeMap<String, Counters>>,
    /// What keeps limits from being enforced, or connections from being recorded.
    pub problems: Vec<String>,
}
