//! What is stored with a lease about its provider's decisions against it.

use alloy::primitives::Address;
use serde::{Deserialize, Serialize};

/// What a host keeps about a lease to answer abuse.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AbuseRecord {
    /// Who owned the lease's escrow account when this host first saw the lease. An account can be given to anybody
    /// without consent, so a later owner may be a stranger whom the tenant wants to be blamed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owner: Option<Address>,
    /// The cut of the lease's network. It stays set if the lease ends while it is cut.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cut: Option<Cut>,
    /// The lease's end when its tenant was denied, in unix seconds by the chain's clock. No later extension is
    /// honoured.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub denied_end: Option<u64>,
}

/// A cut: the host's owner has disconnected a lease from the network.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cut {
    /// When the cut began, in unix seconds by this machine's clock.
    pub since: u64,
    /// The reason that the host's owner gave for the cut, which is meant for the tenant.
    pub reason: String,
    /// Whether the lease is closed as soon as that costs no stake.
    pub ends_lease: bool,
}
