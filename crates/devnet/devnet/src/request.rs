//! What the command asks of the supervisor.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// What a devnet can offer besides containers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Service {
    /// Vaults, with links and sites.
    Storage,
    /// Functions and their databases.
    Functions,
    /// A VPN exit.
    Vpn,
    /// Services whose controller runs in a lease.
    Hosted,
    /// A sponsor and a bundler, through which keys without ether send.
    Paymaster,
}

/// A choice of services.
pub type Services = BTreeSet<Service>;

impl Service {
    /// Every service.
    pub const ALL: [Self; 5] = [Self::Storage, Self::Functions, Self::Vpn, Self::Hosted, Self::Paymaster];

    /// The service's name on the command line.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Storage => "storage",
            Self::Functions => "functions",
            Self::Vpn => "vpn",
            Self::Hosted => "hosted",
            Self::Paymaster => "paymaster",
        }
    }
}

/// Asks the supervisor to run these services, and to answer when everything is ready.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Request {
    /// A random number, by which the command tells the answer from that to an earlier request.
    pub(crate) id: u64,
    pub(crate) services: Services,
}
