//! All that a controller needs to know of its service, apart from the signer's secret.

use std::net::{Ipv4Addr, SocketAddr};
use std::num::NonZeroU32;
use std::path::{Path, PathBuf};
use std::time::Duration;

use alloy::primitives::{U256, keccak256};
use iono_client::order::Price;
use iono_client::{AddressBook, Error, ErrorKind, Result};
use iono_gateway::{Access, AuthoritySettings, CertificateSource, GatewayConfig, Https, KeyHash};
use iono_primitives::Rate;
use iono_primitives::money::format_decimal;
use iono_service_rules::Times;
use iono_snapshots::Hook;
use iono_time::{HOUR, Timestamp};
use serde::{Deserialize, Serialize};
use url::Url;

use crate::stored;
use crate::workload::Workload;

/// A rate counts in 1e-18 whole tokens.
const RATE_DECIMALS: u8 = 18;
const HTTPS_PORT: u16 = 443;

/// A service as its owner has asked for it. It has the workload's secrets, and the URL of an RPC may have a key.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Description {
    /// The version of this file's format.
    pub format: u32,
    /// The service's name.
    pub name: String,
    /// The market in which the service runs.
    pub network: Network,
    /// The escrow wallet of the spending key that pays.
    pub wallet: u64,
    /// Counts the runs of `iono service up` that gave a failed version another try.
    pub attempt: u64,
    /// What each replica runs.
    pub workload: Workload,
    /// What a replica may cost.
    pub terms: Terms,
    /// How many replicas run.
    pub replicas: Replicas,
    /// How visitors reach the service.
    #[serde(rename = "entrance")]
    pub listener: ListenerSettings,
    /// How its volumes are kept, if it has persistent ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshots: Option<Snapshots>,
    /// The time of the latest loss of data that the owner has acknowledged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acknowledged_loss: Option<Timestamp>,
}

/// The snapshots of a service with persistent volumes.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshots {
    /// The time from the end of one snapshot to the beginning of the next.
    #[serde(rename = "every_secs", with = "iono_time::seconds")]
    pub interval: Duration,
    /// The number of snapshots that are kept.
    pub keep: NonZeroU32,
    /// The command that runs before each snapshot. Without a hook, the replica is stopped.
    pub hook: Option<Hook>,
    /// The secret that opens the service's vault. A draft has none before [`crate::vault::provide`].
    pub credential: String,
}

/// How to reach a market.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Network {
    /// The chain's RPCs. Each replaces another that fails.
    pub rpc: Vec<Url>,
    /// The contracts' addresses.
    pub book: AddressBook,
}

impl Network {
    /// The error for a command that works in the market of `book`, while the service is in another market of the same
    /// chain. A tenant gets it after switching to another market and leaving the service behind.
    pub fn refusal_in(&self, book: &AddressBook, name: &str) -> Option<Error> {
        if self.book.chain_id != book.chain_id || self.book.is_same_market(book) {
            return None;
        }
        let market = self.book.deployer.map_or_else(|| "FILE".to_owned(), |deployer| deployer.to_string());
        let why =
            format!("the service {name} of this machine is in another market, which goes on billing it");
        let hint = format!("repeat this command after `iono init --address-book {market}`");
        Some(Error::new(ErrorKind::Refused, why).hint(hint))
    }
}

/// What a replica may cost.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// The highest price of one replica.
    pub max_rate: Rate,
    /// Where the highest price is from, which decides whether the next `up` keeps it.
    pub origin: RateOrigin,
    /// The part of the daily limit and of the balance that is kept for the lease of a hosted controller, so that
    /// replicas may not use it. It is in the token's smallest unit, and zero without such a lease.
    pub reserve: U256,
}

/// Where a highest price is from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RateOrigin {
    /// The owner has named the price on the command line.
    Option,
    /// The manifest states the price.
    Manifest,
    /// The price follows from the replica's size.
    Size,
}

/// How many replicas run, and how long the controller waits for each thing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replicas {
    /// The minimum number of replicas.
    pub min: u32,
    /// The maximum number of replicas, apart from one more during a replacement.
    pub max: u32,
    /// The number of requests in flight that one replica should have.
    pub requests_per_replica: u32,
    /// The duration of a lease, and the controller's timeouts.
    pub times: Times,
}

/// The settings of the gateway.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct ListenerSettings {
    /// The address at which the gateway serves HTTP.
    pub listen: SocketAddr,
    /// The owner's domain.
    pub domain: Option<String>,
    /// How the gateway serves the owner's domain over HTTPS. Without this, a proxy in front of it has the certificate.
    pub https: Option<HttpsSettings>,
    /// The address that visitors use, if a proxy is in front of the gateway.
    pub public_url: Option<String>,
    /// The keys of which a visitor needs one. With `None`, everybody is served.
    pub api_keys: Option<Vec<ApiKey>>,
    /// How long a request waits for a replica.
    #[serde(rename = "max_wait_secs", with = "iono_time::seconds")]
    pub max_wait: Duration,
    /// The largest number of requests that wait.
    pub max_waiting: usize,
    /// Where metrics and health checks are served.
    pub metrics: Option<SocketAddr>,
}

/// Where the gateway serves HTTPS, and with which certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HttpsSettings {
    /// The address at which the gateway serves HTTPS.
    pub listen: SocketAddr,
    /// The owner's own certificate. Without one, the gateway gets one by ACME.
    pub files: Option<CertificateFiles>,
    /// The directory of the certificate authority, if that is not Let's Encrypt.
    pub acme_directory: Option<String>,
    /// The owner's contact address for the certificate authority.
    pub acme_contact: Option<String>,
}

/// A certificate in PEM files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateFiles {
    /// The certificate with those of its issuers.
    pub chain: PathBuf,
    /// The file with the certificate's private key.
    pub key: PathBuf,
}

/// An API key, of which only the hash is kept.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct ApiKey {
    /// The owner's name for the key.
    pub label: String,
    /// The SHA-256 hash of the key.
    pub hash: KeyHash,
}

impl Description {
    /// Encodes the description as the content of its file.
    pub fn to_json(&self) -> Vec<u8> {
        stored::encode(self)
    }

    /// Decodes the content of a description's file.
    pub fn from_json(bytes: &[u8]) -> Result<Self> {
        stored::decode(bytes, "the service's description")
    }

    /// A hash of the whole description, by which a controller tells which description it follows.
    pub fn revision(&self) -> String {
        hex::encode(&keccak256(self.to_json())[..8])
    }

    /// Fails if the service has volumes, and not exactly one replica.
    pub fn check_replica_count(&self) -> Result<()> {
        if self.snapshots.is_some() && (self.replicas.min != 1 || self.replicas.max != 1) {
            let why =
                "a service with persistent volumes has exactly one replica, since each would have other data";
            return Err(
                Error::new(ErrorKind::Usage, why).hint("run the part without data as a service of its own")
            );
        }
        Ok(())
    }

    /// The images that no registry has, so that the controller uploads them.
    pub fn own_images(&self) -> Vec<String> {
        self.workload.own_images()
    }
}

/// The price and the duration of a replica's order.
pub(crate) fn order_price(token: u16, max_rate: Rate, times: &Times) -> Price {
    // A rounded price could be above the highest rate of the spending key.
    let hourly = format_decimal(U256::from(max_rate.0) * U256::from(HOUR), RATE_DECIMALS);
    let seconds = u32::try_from(times.lease.as_secs()).unwrap_or(u32::MAX);
    Price { token: Some(token.to_string()), max_rate: Some(hourly), duration: Some(seconds) }
}

impl ListenerSettings {
    /// The address that visitors use.
    pub fn url(&self) -> String {
        if let Some(url) = &self.public_url {
            return url.clone();
        }
        match (&self.domain, &self.https) {
            (Some(domain), Some(https)) if https.listen.port() == HTTPS_PORT => format!("https://{domain}"),
            (Some(domain), Some(https)) => format!("https://{domain}:{}", https.listen.port()),
            _ if self.listen.ip().is_unspecified() => {
                format!("http://{}:{}", Ipv4Addr::LOCALHOST, self.listen.port())
            }
            _ => format!("http://{}", self.listen),
        }
    }

    /// Whether a running gateway can change to the other settings without a restart. Only the API keys and the public
    /// URL may differ.
    pub fn has_same_sockets(&self, other: &Self) -> bool {
        let api_keys = other.api_keys.clone();
        let public_url = other.public_url.clone();
        Self { api_keys, public_url, ..self.clone() } == *other
    }

    pub(crate) fn access(&self) -> Access {
        match &self.api_keys {
            Some(keys) => Access::Keys(keys.iter().map(|key| key.hash).collect()),
            None => Access::Open,
        }
    }

    pub(crate) fn gateway_config(&self, certificates_folder: &Path) -> GatewayConfig {
        let https = self.domain.clone().zip(self.https.as_ref()).map(|(domain, https)| Https {
            listen: https.listen,
            domain,
            certificate: https.certificate_source(certificates_folder),
        });
        GatewayConfig {
            http: Some(self.listen),
            https,
            access: self.access(),
            max_wait: self.max_wait,
            max_waiting: self.max_waiting,
            ..GatewayConfig::default()
        }
    }
}

impl HttpsSettings {
    fn certificate_source(&self, folder: &Path) -> CertificateSource {
        if let Some(files) = &self.files {
            return CertificateSource::Files { chain: files.chain.clone(), key: files.key.clone() };
        }
        let mut authority = AuthoritySettings::default();
        authority.contact.clone_from(&self.acme_contact);
        if let Some(directory) = &self.acme_directory {
            authority.directory.clone_from(directory);
        }
        CertificateSource::Acme { authority, data_dir: folder.to_owned() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_order_has_exactly_the_highest_rate() {
        for rate in [Rate(1), Rate(27_777_777_777_779), Rate::MAX] {
            let hourly = order_price(1, rate, &Times::default()).max_rate.unwrap();
            assert_eq!(Rate::from_hourly(&hourly), Ok(rate));
        }
    }
}
