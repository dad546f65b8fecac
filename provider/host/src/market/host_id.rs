//! Identifies a host of leases: a provider or one of its light nodes.

use iono_bindings::LeaseWords;
use iono_primitives::{LightNodeId, ProviderId};

/// A provider, or one of its light nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HostId {
    /// The provider.
    pub provider: ProviderId,
    /// The provider's light node; 0 for the provider itself.
    pub light_node: LightNodeId,
}

impl HostId {
    /// The id of a provider itself.
    #[must_use]
    pub fn provider(provider: ProviderId) -> Self {
        Self { provider, light_node: LightNodeId(0) }
    }

    /// The host that serves a lease.
    #[must_use]
    pub fn of(words: &LeaseWords) -> Self {
        Self { provider: ProviderId(words.provider), light_node: LightNodeId(words.fizz) }
    }

    /// Whether `other` is this host; a provider includes its light nodes.
    #[must_use]
    pub fn includes(self, other: Self) -> bool {
        self.provider == other.provider
            && (self.light_node == LightNodeId(0) || self.light_node == other.light_node)
    }
}
