//! The configuration; deploy/indexer.toml explains each setting.

use std::net::SocketAddr;
use std::num::{NonZeroU16, NonZeroU64};
use std::time::Duration;

use alloy::primitives::Address;
use iono_storage_api::Fee;
use iono_storage_rules::holders::silence::Clock;
use iono_time::Timestamp;
use serde::Deserialize;

iono_daemon::daemon_settings! {
    name: "indexer",
    variables: "IONO_INDEXER",
    pub(crate) struct Config {
        pub(crate) indexer: Settings,
        pub(crate) sharing: Option<iono_sharing_server::Settings>,
    }
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Settings {
    pub(crate) listen: SocketAddr,
    pub(crate) endpoint: String,
    owners: Vec<Address>,
    #[serde(default)]
    accepts_anyone: bool,
    #[serde(default)]
    pub(crate) fee: Fee,
    #[serde(default = "seconds::<600>")]
    pub(crate) cycle_seconds: NonZeroU64,
    #[serde(default = "seconds::<60>")]
    pub(crate) heartbeat_seconds: NonZeroU64,
    #[serde(default = "seconds::<3_600>")]
    pub(crate) audit_seconds: NonZeroU64,
    #[serde(default = "seconds::<3_600>")]
    pub(crate) silence_seconds: NonZeroU64,
    #[serde(default = "default_repair_transfers")]
    pub(crate) repair_transfers: NonZeroU16,
    #[serde(default)]
    pub(crate) private_addresses: bool,
}

impl Settings {
    pub(crate) fn clock(&self) -> Clock {
        Clock { unix_now: Timestamp::now(), silence_timeout: Duration::from_secs(self.silence_seconds.get()) }
    }

    pub(crate) fn accepts(&self, owner: Address) -> bool {
        self.accepts_anyone || self.owners.contains(&owner)
    }

    /// The longest time between two audit rounds of an indexer that runs. A round can take long, so it is twice the
    /// interval.
    pub(crate) fn max_time_between_audits(&self) -> Duration {
        2 * Duration::from_secs(self.audit_seconds.get())
    }
}

fn default_repair_transfers() -> NonZeroU16 {
    NonZeroU16::new(32).expect("not zero")
}

fn seconds<const N: u64>() -> NonZeroU64 {
    NonZeroU64::new(N).expect("not zero")
}
