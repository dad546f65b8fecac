//! The limits on a lease's network traffic, as a provider states them before an order. Each limit is one of the
//! provider's *features*: strings such as `bandwidth-mbit=100`, which every release passes on.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// Largest number of closed ports that are read from a statement. Their feature then still fits into the 160 bytes
/// that clients show of one.
const MAX_STATED_PORTS: usize = 24;

const CLOSED_PORTS: &str = "closed-ports=";
const CONNECTIONS: &str = "connections-per-second=";
const BANDWIDTH: &str = "bandwidth-mbit=";
const MONTHLY_TRAFFIC: &str = "monthly-traffic-mib=";

/// What a lease may send and receive. The default is no limit at all.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TrafficLimits {
    /// TCP ports of other machines to which the lease cannot connect.
    pub closed_ports: BTreeSet<u16>,
    /// Maximum number of connections that the lease may open in a second.
    pub connections_per_second: Option<u32>,
    /// Maximum bandwidth of the lease in Mbit/s, in each direction.
    pub bandwidth_mbit: Option<u32>,
    /// MiB that the lease may send and receive together in 30 days.
    pub monthly_traffic_mib: Option<u32>,
}

impl TrafficLimits {
    /// Reads the limits among a provider's features. Values that cannot be read are left out.
    #[must_use]
    pub fn from_features(features: &[String]) -> Self {
        let value = |name: &str| features.iter().find_map(|feature| feature.strip_prefix(name));
        let number = |name: &str| value(name)?.parse().ok();
        let ports = value(CLOSED_PORTS).unwrap_or_default().split(',').take(MAX_STATED_PORTS);
        Self {
            closed_ports: ports.filter_map(|port| port.parse().ok()).collect(),
            connections_per_second: number(CONNECTIONS),
            bandwidth_mbit: number(BANDWIDTH),
            monthly_traffic_mib: number(MONTHLY_TRAFFIC),
        }
    }

    /// The features by which a provider states these limits.
    #[must_use]
    pub fn to_features(&self) -> Vec<String> {
        let numbers = [
            (CONNECTIONS, self.connections_per_second),
            (BANDWIDTH, self.bandwidth_mbit),
            (MONTHLY_TRAFFIC, self.monthly_traffic_mib),
        ];
        let ports = self.closed_ports_text().map(|ports| format!("{CLOSED_PORTS}{ports}"));
        let numbers = numbers.into_iter().filter_map(|(name, number)| Some(format!("{name}{}", number?)));
        ports.into_iter().chain(numbers).collect()
    }

    /// Whether a feature is one of [`TrafficLimits::to_features`].
    #[must_use]
    pub fn is_stated_by(feature: &str) -> bool {
        [CLOSED_PORTS, CONNECTIONS, BANDWIDTH, MONTHLY_TRAFFIC].iter().any(|name| feature.starts_with(name))
    }

    /// Combines two statements into the stricter value of each limit: what a tenant can count on if either may apply to
    /// its lease.
    #[must_use]
    pub fn strictest(self, other: Self) -> Self {
        let lowest = |one: Option<u32>, another: Option<u32>| one.into_iter().chain(another).min();
        let ports = self.closed_ports.union(&other.closed_ports).take(MAX_STATED_PORTS);
        Self {
            closed_ports: ports.copied().collect(),
            connections_per_second: lowest(self.connections_per_second, other.connections_per_second),
            bandwidth_mbit: lowest(self.bandwidth_mbit, other.bandwidth_mbit),
            monthly_traffic_mib: lowest(self.monthly_traffic_mib, other.monthly_traffic_mib),
        }
    }

    /// The closed ports, such as `25,465`.
    #[must_use]
    pub fn closed_ports_text(&self) -> Option<String> {
        let ports: Vec<String> = self.closed_ports.iter().map(u16::to_string).collect();
        (!ports.is_empty()).then(|| ports.join(","))
    }

    /// The bandwidth, such as `100 Mbit/s`.
    #[must_use]
    pub fn bandwidth_text(&self) -> Option<String> {
        self.bandwidth_mbit.map(|mbit| format!("{mbit} Mbit/s"))
    }

    /// The monthly traffic, such as `500 GiB`.
    #[must_use]
    pub fn monthly_traffic_text(&self) -> Option<String> {
        let mib = self.monthly_traffic_mib?;
        Some(if mib.is_multiple_of(1_024) { format!("{} GiB", mib / 1_024) } else { format!("{mib} MiB") })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(features: &[&str]) -> TrafficLimits {
        let features: Vec<String> = features.iter().map(ToString::to_string).collect();
        TrafficLimits::from_features(&features)
    }

    #[test]
    fn limits_are_read_as_they_were_stated() {
        let stated = [
            "closed-ports=25,465",
            "connections-per-second=100",
            "bandwidth-mbit=20",
            "monthly-traffic-mib=2048",
        ];
        let limits = read(&stated);
        assert_eq!(limits.to_features(), stated);
        assert!(stated.into_iter().all(TrafficLimits::is_stated_by));
        assert_eq!(limits.monthly_traffic_text().as_deref(), Some("2 GiB"));
    }

    #[test]
    fn an_earlier_release_and_nonsense_state_no_limits() {
        assert_eq!(read(&["stats"]), TrafficLimits::default());
        assert_eq!(read(&["closed-ports=mail,70000", "bandwidth-mbit=-1"]), TrafficLimits::default());
        assert!(TrafficLimits::default().to_features().is_empty());
    }

    #[test]
    fn the_strictest_has_all_closed_ports_and_the_lowest_numbers() {
        let one = read(&["closed-ports=25", "connections-per-second=100", "bandwidth-mbit=20"]);
        let other = read(&["closed-ports=445", "connections-per-second=50"]);
        assert_eq!(
            one.strictest(other).to_features(),
            ["closed-ports=25,445", "connections-per-second=50", "bandwidth-mbit=20"]
        );
    }
}
