//! The configuration; deploy/storage-node.toml explains each setting.

use std::net::SocketAddr;
use std::num::NonZeroU64;

use anyhow::Context as _;
use iono_daemon::data_folder::{DataFolder, Owner};
use iono_daemon::settings::Settings as _;
use iono_primitives::ProviderId;
use iono_vault::{Price, Prices};
use serde::Deserialize;

use crate::files::PIECES_FOLDER;
use crate::vault::DATABASE_FILE;

iono_daemon::daemon_settings! {
    name: "storage-node",
    variables: "IONO_STORAGE_NODE",
    pub(crate) struct Config {
        pub(crate) storage: Storage,
    }
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Storage {
    pub(crate) provider: ProviderId,
    pub(crate) listen: SocketAddr,
    pub(crate) endpoint: String,
    /// The price for keeping a terabyte for 30 days, in dollars.
    price: f64,
    /// The price for sending a terabyte, in dollars.
    traffic_price: f64,
    #[serde(default = "default_reserve")]
    pub(crate) reserve_mib: u64,
    #[serde(default = "default_min_redeem")]
    pub(crate) min_redeem_cents: u64,
    #[serde(default = "default_round")]
    pub(crate) round_seconds: NonZeroU64,
    #[serde(default = "default_scrub")]
    pub(crate) scrub_seconds: NonZeroU64,
    #[serde(default)]
    pub(crate) private_addresses: bool,
}

impl Config {
    pub(crate) fn folder(&self) -> DataFolder {
        DataFolder {
            path: self.data_dir.clone(),
            program: Self::NAME,
            database: DATABASE_FILE,
            subfolders: &[PIECES_FOLDER],
            owner: Owner::Provider(self.storage.provider.0),
        }
    }
}

impl Storage {
    pub(crate) fn prices(&self) -> anyhow::Result<Prices> {
        Ok(Prices {
            storage: Price::from_dollars(self.price).context("storage.price")?,
            traffic: Price::from_dollars(self.traffic_price).context("storage.traffic_price")?,
        })
    }
}

fn default_reserve() -> u64 {
    1_024
}

fn default_min_redeem() -> u64 {
    100
}

fn default_scrub() -> NonZeroU64 {
    NonZeroU64::new(30 * iono_time::DAY).expect("not zero")
}

fn default_round() -> NonZeroU64 {
    NonZeroU64::new(3_600).expect("not zero")
}
