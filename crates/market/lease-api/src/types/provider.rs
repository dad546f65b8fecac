//! Public information: a provider's offer, and its decisions about orders.

use std::collections::BTreeMap;

use alloy::primitives::Address;
use iono_primitives::{OrderId, ProviderId};
use serde::{Deserialize, Serialize};

/// A provider's offer and state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct ProviderInfo {
    /// Its id in the registry.
    #[cfg_attr(test, schema(value_type = u32))]
    pub provider: ProviderId,
    /// Name and version of the software.
    pub software: String,
    /// Version of this interface: 1.
    pub api: u16,
    /// The chain that it serves.
    pub chain_id: u64,
    /// The contract that authorisations name.
    #[cfg_attr(test, schema(value_type = String))]
    pub lease_access: Address,
    /// Such as `eu-west/3`.
    pub region: String,
    /// The provider accepts no new leases; existing ones continue.
    pub draining: bool,
    /// Total capacity that it offers.
    pub capacity: Capacity,
    /// Capacity that is neither leased nor reserved by open bids.
    pub free: Capacity,
    /// Its prices, when it publishes them.
    pub prices: Option<PriceList>,
    /// How it runs leases. Earlier releases do not say, and have none of it.
    #[serde(default)]
    pub hosting: Hosting,
    /// Its services besides leases, such as `storage`, each as `KEY@HOST:PORT`. A service states its prices itself.
    #[serde(default)]
    pub services: BTreeMap<String, String>,
}

/// How a provider runs leases, by its own statement.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(default)]
pub struct Hosting {
    /// What it serves beyond the first release: `manifest-2`, `manifest-3`, `resumable-copies`, `forward`, `shell-user`,
    /// `stats`, `unfinished-lines`, `certificates`, `private-network`. More may be added.
    pub features: Vec<String>,
    /// The features of all its light nodes that are connected.
    pub light_node_features: Vec<String>,
    /// The runtime that isolates containers from its kernel, such as `runsc` (gVisor) or `kata`.
    pub sandbox: Option<String>,
    /// How long persistent volumes stay readable after a lease's end, at most.
    pub keeps_volumes_seconds: u64,
}

impl Hosting {
    /// `/uploads` and `/downloads`.
    pub const RESUMABLE_COPIES: &str = "resumable-copies";
    /// `/blobs`, and images that are made of them.
    pub const BLOBS: &str = "blobs";
    /// `/snapshot` and `/restore`.
    pub const SNAPSHOTS: &str = "snapshots";
    /// `/forward`.
    pub const FORWARD: &str = "forward";
    /// `user` of `/shell`.
    pub const SHELL_USER: &str = "shell-user";
    /// `/accesses`.
    pub const ACCESSES: &str = "accesses";
    /// `/stats`.
    pub const STATS: &str = "stats";
    /// `/logs/unfinished`.
    pub const UNFINISHED_LINES: &str = "unfinished-lines";
    /// Certificates for tenants' own host names.
    pub const CERTIFICATES: &str = "certificates";
    /// `/network`.
    pub const PRIVATE_NETWORK: &str = "private-network";
    /// Nodes of trusted functions.
    pub const FUNCTIONS: &str = "functions";
    /// Nodes of functions whose definitions have the second format.
    pub const FUNCTIONS_2: &str = "functions-2";
    /// The provider renews the leases that a spending key has marked as renewing.
    pub const RENEWAL: &str = "renewal";
    /// [`ComposeBehaviour::aliases`](iono_manifest::ComposeBehaviour::aliases).
    pub const COMPOSE_ALIASES: &str = "compose-aliases";
    /// [`ComposeBehaviour::filled_volumes`](iono_manifest::ComposeBehaviour::filled_volumes).
    pub const COMPOSE_VOLUMES: &str = "compose-volumes";
    /// [`ComposeBehaviour::ready_host`](iono_manifest::ComposeBehaviour::ready_host).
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

    /// Whether it has a feature.
    #[must_use]
    pub fn has(&self, feature: &str) -> bool {
        self.features.iter().any(|known| known == feature)
    }
}

/// Amounts of resources.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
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
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct GpuCount {
    /// Such as `rtx4090`.
    pub model: String,
    /// How many.
    pub count: u32,
}

/// US dollars an hour as decimals, such as `0.025`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct PriceList {
    /// For a core.
    pub core: String,
    /// For a GiB of memory.
    pub memory_gib: String,
    /// For a GiB of disk.
    pub storage_gib: String,
    /// For a GPU, by model.
    pub gpus: BTreeMap<String, String>,
}

/// A provider's decision about an order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct BidAnswer {
    /// The order.
    #[cfg_attr(test, schema(value_type = u64))]
    pub order: OrderId,
    /// The decision.
    pub decision: BidDecision,
    /// The rate that was bid, in 1e-18 tokens per second.
    pub rate: Option<String>,
    /// All reasons against a bid.
    pub reasons: Vec<NoBidReason>,
}

/// Possible decisions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum BidDecision {
    /// It bid.
    Bid,
    /// It did not.
    NoBid,
    /// Not decided yet.
    Pending,
    /// It has not seen this order.
    Unknown,
}

/// One reason against a bid.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct NoBidReason {
    /// What was insufficient or did not match: `cpu`, `memory`, `gpu`, `price`, `region`, …
    pub dimension: String,
    /// A message with numbers, such as `memory 3 GiB short on the only node with an A100`.
    pub message: String,
}

impl NoBidReason {
    /// The dimension of a host whose room is reserved for its bids on other orders. Tenants order again for it.
    pub const BUSY: &str = "busy";
    /// The dimension of a provider that has left the order to others, by lot. Tenants order again for it too.
    pub const TURN: &str = "turn";
}
