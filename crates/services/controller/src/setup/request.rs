//! What the owner has asked of `iono service up`. What is `None` keeps its earlier value, or gets its default.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::time::Duration;

use iono_client::Manifest;
use iono_primitives::Region;
use iono_snapshots::Method;

use crate::changes::ReplicaRange;
use crate::description::{CertificateFiles, Network};
use crate::workload::TargetOptions;

/// All options of one `iono service up`.
pub struct Request {
    /// The service's name.
    pub name: String,
    /// The market in which the service runs.
    pub network: Network,
    /// What each replica runs.
    pub workload: Option<WorkloadOptions>,
    /// How many replicas run.
    pub replicas: ReplicaOptions,
    /// Who pays how much.
    pub money: MoneyOptions,
    /// How visitors reach the service.
    pub listener: ListenerOptions,
    /// How its volumes are kept.
    pub snapshots: SnapshotOptions,
}

/// The snapshots of a service with persistent volumes.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct SnapshotOptions {
    /// The time between two snapshots.
    pub interval: Option<Duration>,
    /// The number of snapshots that are kept.
    pub keep: Option<NonZeroU32>,
    /// How the files are made consistent.
    pub method: Option<Method>,
}

/// What each replica runs, and where. These options replace their earlier values, but for a health path that is left out.
pub struct WorkloadOptions {
    /// Where the replica's manifest is from.
    pub source: Source,
    /// The port that gets the requests.
    pub target: TargetOptions,
    /// The providers that may run a replica.
    pub providers: ProviderOptions,
}

/// Where a replica's manifest is from.
pub enum Source {
    /// A manifest or a Compose file.
    Manifest(Box<Manifest>),
    /// A template with its options.
    Template(Box<TemplateOptions>),
}

/// A template, and what replaces parts of it.
pub struct TemplateOptions {
    /// The template's name.
    pub name: String,
    /// The values of the template's parameters.
    pub values: BTreeMap<String, String>,
    /// An image in place of the template's.
    pub image: Option<String>,
    /// Environment variables in addition to the template's.
    pub env: BTreeMap<String, String>,
    /// The number of cores.
    pub cpus: Option<String>,
    /// The size of the memory.
    pub memory: Option<String>,
    /// The size of the disk.
    pub disk: Option<String>,
    /// The model of the GPUs.
    pub gpu_model: Option<String>,
    /// The number of GPUs.
    pub gpus: Option<u32>,
}

/// The providers that may run a replica.
pub struct ProviderOptions {
    /// The only providers that may run a replica. If the list is empty, the manifest decides.
    pub allowed: Vec<u32>,
    /// The providers that may not run a replica.
    pub denied: Vec<u32>,
    /// The region in which a provider has to be.
    pub region: Option<Region>,
    /// Whether a provider's hardware has to be verified.
    pub verified: bool,
}

/// How many replicas run, and the times of [`iono_service_rules::Times`].
#[derive(Debug, Default)]
pub struct ReplicaOptions {
    /// The minimum and the maximum number of replicas.
    pub range: Option<ReplicaRange>,
    /// The number of requests in flight that one replica should have.
    pub requests_per_replica: Option<u32>,
    /// The duration of an order and of an extension.
    pub lease: Option<Duration>,
    /// How long a replica may be down before it is replaced.
    pub grace: Option<Duration>,
    /// How long a new replica may take to answer.
    pub start: Option<Duration>,
    /// How long a replica may be down before it is closed without a replacement.
    pub abandon: Option<Duration>,
    /// How long requests get to finish before their replica is closed.
    pub drain: Option<Duration>,
    /// How long the load has to be too high before the service grows.
    pub scale_up: Option<Duration>,
    /// How long the load has to be low before the service shrinks.
    pub scale_down: Option<Duration>,
}

/// Who pays how much. Amounts are in whole tokens.
pub struct MoneyOptions {
    /// The escrow wallet of the service's spending key.
    pub wallet: Option<u64>,
    /// Whether the account exists only to sign for a spending key. No other account's secret goes to a controller.
    pub is_mere_signer: bool,
    /// The payment token of a new key.
    pub token: Option<String>,
    /// The most that may be locked in 24 hours.
    pub daily_limit: Option<String>,
    /// Whether the service has had this daily limit before, so that the owner has not chosen it now.
    pub inherits_daily_limit: bool,
    /// The free balance to which the key is filled.
    pub deposit: Option<String>,
    /// The sum to which its signer is filled for gas.
    pub gas: GasChoice,
    /// The highest price of one replica for an hour.
    pub max_rate: Option<String>,
}

/// What a controller's signer gets for gas.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum GasChoice {
    /// The gas of about 25 leases, or that of a month for a hosted controller. It is in the currency in which the owner
    /// pays for gas.
    Usual,
    /// The gas of about 25 leases, even for a hosted controller, since the provider that runs it can take that money.
    Modest,
    /// An amount of ether that the owner has named, in whole ether.
    Ether(String),
    /// An amount of the paymaster's token that the owner has named, in whole tokens.
    Tokens(String),
}

impl GasChoice {
    /// Whether the owner has named a sum.
    pub(super) fn is_named(&self) -> bool {
        matches!(self, Self::Ether(_) | Self::Tokens(_))
    }
}

/// How visitors reach a service.
#[derive(Debug, Default)]
pub struct ListenerOptions {
    /// Whether the gateway is about to run on this machine, so that its addresses have to be free here.
    pub starts_here: bool,
    /// The address at which the gateway serves HTTP.
    pub listen: Option<SocketAddr>,
    /// Whether visitors need an API key.
    pub needs_api_key: bool,
    /// The owner's domain.
    pub domain: Option<String>,
    /// The address at which the gateway serves the owner's domain over HTTPS.
    pub https: Option<SocketAddr>,
    /// The owner's certificate.
    pub certificate: Option<CertificateFiles>,
    /// The directory of another certificate authority.
    pub acme_directory: Option<String>,
    /// The owner's contact address for the certificate authority.
    pub acme_contact: Option<String>,
    /// How long a request waits for a replica.
    pub max_wait: Option<Duration>,
    /// The largest number of requests that wait.
    pub max_waiting: Option<u16>,
    /// Where metrics and health checks are served.
    pub metrics: Option<SocketAddr>,
}
