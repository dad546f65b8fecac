//! Public information: a provider's offer, and its decisions about orders.

use std::collections::BTreeMap;

use alloy_primitives::Address;
use iono_primitives::{OrderId, ProviderId};
use serde::{Deserialize, Serialize};

/// A provider's offer and state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ProviderInfo {
    /// The provider's id in the registry.
    #[cfg_attr(test, schemars(with = "u32"))]
    pub provider: ProviderId,
    /// Name and version of the provider's software.
    pub software: String,
    /// Version of this interface: 1.
    pub api: u16,
    /// Id of the chain that the provider serves.
    pub chain_id: u64,
    /// The contract that authorisations name.
    #[cfg_attr(test, schemars(with = "String"))]
    pub lease_access: Address,
    /// The provider's region, such as `eu-west/3`.
    pub region: String,
    /// The provider accepts no new leases; existing ones continue.
    pub draining: bool,
    /// Total capacity that the provider offers.
    pub capacity: Capacity,
    /// Capacity that is neither leased nor reserved by open bids.
    pub free: Capacity,
    /// The provider's prices, if it publishes them.
    pub prices: Option<PriceList>,
    /// How the provider runs leases. Earlier releases omit this field, and have none of its features.
    #[serde(default)]
    pub hosting: Hosting,
    /// The provider's services besides leases, such as `storage`, each as `KEY@HOST:PORT`. A service states its prices
    /// itself.
    #[serde(default)]
    pub services: BTreeMap<String, String>,
}

/// How a provider runs leases, by its own statement.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Hosting {
    /// What the provider serves beyond the first release: `manifest-2`, `manifest-3`, `resumable-copies`, `forward`,
    /// `shell-user`, `stats`, `unfinished-lines`, `certificates`, `private-network`. More may be added.
    pub features: Vec<String>,
    /// The features of all connected light nodes of the provider.
    pub light_node_features: Vec<String>,
    /// The runtime that isolates containers from the provider's kernel, such as `runsc` (gVisor) or `kata`.
    pub sandbox: Option<String>,
    /// How long persistent volumes stay readable after a lease's end, at most.
    pub keeps_volumes_seconds: u64,
}

impl Hosting {
    /// Feature: the provider serves `/uploads` and `/downloads`, by which an interrupted copy continues.
    pub const RESUMABLE_COPIES: &str = "resumable-copies";
    /// Feature: the provider serves `/blobs`, and runs images that are made of uploaded blobs.
    pub const BLOBS: &str = "blobs";
    /// Feature: the provider serves `/snapshot` and `/restore` for persistent volumes.
    pub const SNAPSHOTS: &str = "snapshots";
    /// Feature: the provider serves `/forward`, which connects to a port of a replica.
    pub const FORWARD: &str = "forward";
    /// Feature: `/shell` takes the parameter `user`.
    pub const SHELL_USER: &str = "shell-user";
    /// Feature: the provider serves `/accesses`, the access log of a lease.
    pub const ACCESSES: &str = "accesses";
    /// Feature: the provider serves `/stats`, the resource usage of replicas.
    pub const STATS: &str = "stats";
    /// Feature: the provider serves `/logs/unfinished`, for lines such as progress bars.
    pub const UNFINISHED_LINES: &str = "unfinished-lines";
    /// Feature: the provider gets certificates for tenants' own host names.
    pub const CERTIFICATES: &str = "certificates";
    /// Feature: the provider serves `/network`, by which a lease joins a private network.
    pub const PRIVATE_NETWORK: &str = "private-network";
    /// Feature: the provider runs nodes of trusted functions.
    pub const FUNCTIONS: &str = "functions";
    /// Feature: the provider runs nodes of functions whose definitions have the second format.
    pub const FUNCTIONS_2: &str = "functions-2";
    /// The provider renews the leases that a spending key has marked as renewing.
    pub const RENEWAL: &str = "renewal";
    /// Feature: the provider honours [`ComposeBehaviour::aliases`](iono_manifest::ComposeBehaviour::aliases).
    pub const COMPOSE_ALIASES: &str = "compose-aliases";
    /// Feature: the provider honours
    /// [`ComposeBehaviour::filled_volumes`](iono_manifest::ComposeBehaviour::filled_volumes).
    pub const COMPOSE_VOLUMES: &str = "compose-volumes";
    /// Feature: the provider honours [`ComposeBehaviour::ready_host`](iono_manifest::ComposeBehaviour::ready_host).
    pub const COMPOSE_READY_HOST: &str = "compose-ready-host";

    /// The feature of a version of the canonical manifest; `None` for the first, which all serve.
    #[must_use]
    pub fn manifest_feature(version: u16) -> Option<String> {
        (version > iono_manifest::LeaseManifest::VERSION).then(|| format!("manifest-{version}"))
    }

    /// The feature of a provider that adds so many dollars to the price of a whole lease, for its gas: `gas=0.37`.
    #[must_use]
    pub fn gas_feature(dollars: &str) -> String {
        format!("gas={dollars}")
    }

    /// The dollars of [`Hosting::gas_feature`] as a decimal; `None` if the provider adds nothing.
    #[must_use]
    pub fn gas_dollars(&self) -> Option<&str> {
        self.features.iter().find_map(|feature| feature.strip_prefix("gas="))
    }

    /// The feature of a host with so much room for blobs: `blobs-mib=2048`.
    #[must_use]
    pub fn upload_room_feature(bytes: u64) -> String {
        format!("blobs-mib={}", bytes >> 20)
    }

    /// The bytes of [`Hosting::upload_room_feature`]; `None` for any other feature.
    #[must_use]
    pub fn upload_room_of(feature: &str) -> Option<u64> {
        let mebibytes: u64 = feature.strip_prefix("blobs-mib=")?.parse().ok()?;
        Some(mebibytes.saturating_mul(1 << 20))
    }

    /// Whether the provider states this feature.
    #[must_use]
    pub fn has(&self, feature: &str) -> bool {
        self.features.iter().any(|known| known == feature)
    }
}

/// Amounts of resources.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Capacity {
    /// CPU in thousandths of a core.
    pub cpu_millicores: u64,
    /// Memory in MiB.
    pub memory_mib: u64,
    /// Disk in MiB.
    pub storage_mib: u64,
    /// GPUs by model.
    pub gpus: Vec<GpuCount>,
    /// Public addresses for exclusive use by leases.
    #[serde(default)]
    pub addresses: u32,
}

/// GPUs of one model.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct GpuCount {
    /// The GPU model, such as `rtx4090`.
    pub model: String,
    /// Number of GPUs of this model.
    pub count: u32,
}

/// A provider's prices in US dollars an hour, as decimals such as `0.025`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PriceList {
    /// US dollars an hour for one core.
    pub core: String,
    /// US dollars an hour for one GiB of memory.
    pub memory_gib: String,
    /// US dollars an hour for one GiB of disk.
    pub storage_gib: String,
    /// US dollars an hour for one GPU, by model.
    pub gpus: BTreeMap<String, String>,
}

/// A provider's decision about an order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BidAnswer {
    /// The order that the decision is about.
    #[cfg_attr(test, schemars(with = "u64"))]
    pub order: OrderId,
    /// Whether the provider has bid on the order.
    pub decision: BidDecision,
    /// The rate that was bid, in 1e-18 tokens per second.
    pub rate: Option<String>,
    /// All reasons against a bid.
    pub reasons: Vec<NoBidReason>,
}

/// Whether a provider has bid on an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum BidDecision {
    /// The provider has bid.
    Bid,
    /// The provider has decided not to bid.
    NoBid,
    /// The provider has not decided yet.
    Pending,
    /// The provider has not seen this order.
    Unknown,
}

/// One reason against a bid.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NoBidReason {
    /// What was insufficient or did not match: `cpu`, `memory`, `gpu`, `price`, `region`, …
    pub dimension: String,
    /// A message with numbers, such as `memory 3 GiB short on the only node with an A100`.
    pub message: String,
}

impl NoBidReason {
    /// The dimension of a host whose room is reserved for its bids on other orders. A tenant that gets this reason
    /// orders again.
    pub const BUSY: &str = "busy";
    /// The dimension of a provider that has left the order to others, since only a few providers, drawn by lot, bid on
    /// each order. A tenant that gets this reason orders again.
    pub const TURN: &str = "turn";
}
