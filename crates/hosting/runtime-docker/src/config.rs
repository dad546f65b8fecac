//! Settings of the Docker runtime.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use iono_runtime::Vault;
use iono_runtime::traffic::TrafficRules;

use crate::Ipv4Network;

/// Settings of a [`crate::DockerRuntime`].
#[derive(Debug, Clone)]
pub struct DockerConfig {
    /// The engine's Unix socket.
    pub socket: PathBuf,
    /// The provider's keys for labels and manifests; they belong to the owner of the leases.
    pub vault: Vault,
    /// Directory of volumes and saved logs. Without it tenants lose their volumes; nothing else depends on it.
    pub data_dir: PathBuf,
    /// Directory for the records of which volumes `data_dir` must have, by which their loss is noticed. It is best on
    /// another disk. With `None` the records are in `data_dir` itself.
    pub state_dir: Option<PathBuf>,
    /// A tmpfs for secrets; `None` selects the first of `/run/ionosphere` and `/dev/shm/ionosphere` that is in
    /// memory.
    pub memory_dir: Option<PathBuf>,
    /// Addresses for the leases' networks; must not be in use elsewhere on the node's networks.
    pub addresses: Ipv4Network,
    /// Name servers for containers; the engine's default when empty.
    pub dns: Vec<IpAddr>,
    /// How containers are kept away from private networks.
    pub egress: Egress,
    /// The limits that new leases get, so that a check can try whether the kernel takes them.
    pub traffic_rules: TrafficRules,
    /// Registries on private networks that leases may use, as images name them; without a port, at every port.
    pub private_registries: BTreeSet<String>,
    /// The provider's mirrors and logins, which serve public images only.
    pub own_registries: Vec<iono_image_registry::OwnAccess>,
    /// Maximum bytes of images fetched for leases; by default a quarter of the space that is free or used by them.
    pub image_space: Option<u64>,
    /// Maximum bytes of uploaded blobs; by default an eighth of the space that is free or used by them.
    pub upload_space: Option<u64>,
    /// With fewer free bytes no image is fetched, and unused images are removed.
    pub disk_floor: u64,
    /// The engine's name of the runtime that isolates tenants' containers, such as `runsc`; its default without one.
    pub sandbox: Option<String>,
    /// How often writable layers are measured.
    pub quota_interval: Duration,
    /// MiB of log that the engine keeps for each container, in two files.
    pub log_mib: u32,
}

/// What blocks containers from private networks, the host and other leases.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Egress {
    /// This runtime's iptables rules. If they cannot be set, nothing is started.
    #[default]
    Guard,
    /// An external firewall that the node's owner runs.
    External,
}

impl DockerConfig {
    /// The default settings.
    #[must_use]
    pub fn new(vault: Vault, data_dir: impl Into<PathBuf>) -> Self {
        Self {
            socket: PathBuf::from("/var/run/docker.sock"),
            vault,
            data_dir: data_dir.into(),
            state_dir: None,
            memory_dir: None,
            addresses: Ipv4Network::default(),
            dns: Vec::new(),
            egress: Egress::Guard,
            traffic_rules: TrafficRules::default(),
            private_registries: BTreeSet::new(),
            own_registries: Vec::new(),
            image_space: None,
            upload_space: None,
            disk_floor: 0,
            sandbox: None,
            quota_interval: Duration::from_secs(5),
            log_mib: 20,
        }
    }
}
