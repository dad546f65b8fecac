//! A provider's rules for nodes of trusted functions.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::values::Dollars;

/// Settings for running nodes of trusted functions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Functions {
    /// Whether this provider runs nodes of trusted functions.
    pub enabled: bool,
    /// The program `function-runner`; the one beside this program when left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub runner: Option<PathBuf>,
    /// What one of the chain's native tokens is worth at least. Functions repay gas at this price or more, and leases
    /// at this price, unless the market has a feed for that token.
    pub native_price: Dollars,
    /// Outbound requests a minute of a function that is six months old, attested or bonded.
    pub requests_per_minute: u32,
    /// Outbound requests a minute of all other functions, up to `requests_per_minute`; ten when left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub untrusted_requests_per_minute: Option<u32>,
    /// Hosts that functions may reach although they are not public, as `name` or `name:port`.
    pub private_hosts: Vec<String>,
}

impl Default for Functions {
    fn default() -> Self {
        Self {
            enabled: true,
            runner: None,
            native_price: Dollars::whole(2_000),
            requests_per_minute: 600,
            untrusted_requests_per_minute: None,
            private_hosts: Vec::new(),
        }
    }
}
