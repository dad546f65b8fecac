//! The `[runtime]` section: settings of the container engine and of a Kubernetes cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::PathBuf;

use iono_lease_api::ReadyImage;
use iono_primitives::StorageClass;
use serde::{Deserialize, Serialize};

use super::ConfigError;
use crate::values::Mebibytes;

/// The container engine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Engine {
    /// Docker on this machine.
    #[default]
    Docker,
    /// A Kubernetes cluster.
    Kubernetes,
}

/// Settings of the container engine.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Runtime {
    /// What runs the containers.
    pub engine: Engine,
    /// Docker's socket.
    pub docker: PathBuf,
    /// Volumes and stored logs of leases; `engine` in the daemon's `data_dir` when left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_dir: Option<PathBuf>,
    /// Address block for the leases' networks; must not be in use elsewhere on this machine's networks.
    pub addresses: String,
    /// Name servers for containers; the engine's default when empty.
    pub dns: Vec<IpAddr>,
    /// How containers are kept off private networks.
    pub egress: Egress,
    /// Registries on private networks that leases may use, written as in image names; without a port, all ports
    /// are allowed.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub private_registries: BTreeSet<String>,
    /// Mirrors of registries and the provider's own logins, which serve public images only.
    #[serde(rename = "registry", skip_serializing_if = "Vec::is_empty")]
    pub own_registries: Vec<crate::own_registries::OwnRegistry>,
    /// Docker's name of a runtime that isolates tenants' containers from the kernel, such as `runsc` or `kata`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sandbox: Option<String>,
    /// MiB of Docker's disk for the images of leases; a quarter of the free space when left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub image_space: Option<Mebibytes>,
    /// Public images that are pulled in advance, kept, and named in the offer.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ready_images: Vec<String>,
    /// MiB in `data_dir` for the layers and inputs that tenants upload; an eighth of the free space when left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub upload_space: Option<Mebibytes>,
    /// Directory on the disk that images, containers and volumes live on.
    pub storage_path: PathBuf,
    /// MiB that must stay free on the disk of `storage_path`; below that no bids are made and the health check fails.
    pub disk_floor: Mebibytes,
    /// The program `slark-runner`, which solves challenges in a container; the one beside this program when left
    /// out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub challenge_runner: Option<PathBuf>,
    /// An image with `slark-gpu-runner` and the OpenCL driver of the cards, in which they are measured. NVIDIA's cards
    /// need none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gpu_check_image: Option<String>,
    /// Tasks a second and core to register as this provider's speed; without it, the speed follows its challenges.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub challenge_speed: Option<u32>,
    /// Settings of the Kubernetes engine.
    pub kubernetes: Kubernetes,
}

/// How containers are kept off private networks, the host and other leases.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Egress {
    /// This daemon sets firewall rules; without the permission to do so no container is started.
    #[default]
    Guard,
    /// The owner runs a firewall.
    External,
}

/// Settings of a Kubernetes cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Kubernetes {
    /// The kubeconfig file; can be left out when the daemon runs in a pod of the cluster or `KUBECONFIG` is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kubeconfig: Option<PathBuf>,
    /// Context in the kubeconfig file; its current one when left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub context: Option<String>,
    /// The provider's own namespace. It stores the encrypted manifests, and the router's pods reach leases from
    /// it.
    pub namespace: String,
    /// Address blocks (CIDR) of this daemon's router that leases let in. Only needed when the router runs neither
    /// in a pod of `namespace` nor on the lease's node.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub routers: Vec<String>,
    /// Storage class of persistent volumes; the cluster's default when left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub storage_class: Option<String>,
    /// Disk class that leases get: `hdd`, `ssd` or `nvme` as the owner says, `any` for what the nodes' agents
    /// detect.
    pub storage_tier: StorageClass,
    /// Kubernetes runtime class (`gvisor`, `kata`); the cluster's default when left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub runtime_class: Option<String>,
    /// Labels of the nodes that leases may run on; all nodes when empty.
    pub nodes: BTreeMap<String, String>,
    /// Registries on private networks that leases may use, written as in image names.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub private_registries: BTreeSet<String>,
    /// Images that any tenant may run by their tag without the word of a registry, written as in manifests. A final
    /// `*` stands for any rest.
    pub shared_images: BTreeSet<String>,
    /// Name of the GPU resource of nodes: `nvidia.com/gpu`, `amd.com/gpu`.
    pub gpu_resource: String,
    /// An image with a shell, `nc` and `tar`, to test whether the cluster enforces network policies and to read kept
    /// volumes. Without it no bids are made.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub probe_image: Option<String>,
    /// An image with `slark-runner`, such as that of this provider. Without it challenges cannot be answered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub challenge_image: Option<String>,
    /// Whether each node runs `node-agent guard`. Without guards, leases have closed ports but no other limits on
    /// traffic, and their connections are not recorded.
    pub guards: bool,
}

impl Runtime {
    pub(super) fn validate(&self) -> Result<(), ConfigError> {
        let wrong_images = |why| ConfigError::Value { key: "runtime.ready_images", why };
        if self.ready_images.len() > ReadyImage::MAX_PUBLISHED {
            return Err(wrong_images(format!("name at most {} images", ReadyImage::MAX_PUBLISHED)));
        }
        for image in &self.ready_images {
            iono_manifest::check_image_reference(image).map_err(wrong_images)?;
        }
        self.kubernetes.validate()
    }

    /// Whether tenants can upload blobs. The nodes of a cluster take images from registries only.
    #[must_use]
    pub fn takes_uploads(&self) -> bool {
        self.engine == Engine::Docker && self.upload_space.is_none_or(|space| space.0 > 0)
    }

    /// The sandbox of tenants' containers on the configured engine.
    #[must_use]
    pub fn sandbox(&self) -> Option<&String> {
        match self.engine {
            Engine::Docker => self.sandbox.as_ref(),
            Engine::Kubernetes => {
                self.kubernetes.runtime_class.as_ref().filter(|class| is_sandbox_class(class))
            }
        }
    }
}

/// Whether a Kubernetes runtime class is a sandbox. Runtime classes also select GPU drivers and other things that
/// isolate nothing.
fn is_sandbox_class(class: &str) -> bool {
    ["gvisor", "runsc", "kata"].iter().any(|name| class.contains(name))
}

impl Kubernetes {
    fn validate(&self) -> Result<(), ConfigError> {
        let wrong = |block: &&String| !is_block(block);
        match self.routers.iter().find(wrong) {
            Some(block) => Err(ConfigError::Value {
                key: "runtime.kubernetes.routers",
                why: format!("`{block}` is no block of addresses; write 192.0.2.7/32"),
            }),
            None => Ok(()),
        }
    }
}

/// Whether a text is an address block in CIDR notation.
fn is_block(text: &str) -> bool {
    let parsed = text.split_once('/').and_then(|(address, bits)| {
        let (address, bits): (IpAddr, u32) = (address.parse().ok()?, bits.parse().ok()?);
        Some(bits <= if address.is_ipv4() { 32 } else { 128 })
    });
    parsed.unwrap_or(false)
}

impl Default for Runtime {
    fn default() -> Self {
        Self {
            docker: "/var/run/docker.sock".into(),
            data_dir: None,
            addresses: "10.201.0.0/16".to_owned(),
            dns: Vec::new(),
            egress: Egress::Guard,
            private_registries: BTreeSet::new(),
            own_registries: Vec::new(),
            sandbox: None,
            image_space: None,
            ready_images: Vec::new(),
            upload_space: None,
            storage_path: "/var/lib/docker".into(),
            disk_floor: Mebibytes(2_048),
            challenge_runner: None,
            gpu_check_image: None,
            challenge_speed: None,
            engine: Engine::Docker,
            kubernetes: Kubernetes::default(),
        }
    }
}

impl Default for Kubernetes {
    fn default() -> Self {
        Self {
            kubeconfig: None,
            context: None,
            namespace: "ionosphere".to_owned(),
            routers: Vec::new(),
            storage_class: None,
            storage_tier: StorageClass::Any,
            runtime_class: None,
            nodes: BTreeMap::new(),
            private_registries: BTreeSet::new(),
            shared_images: ["*".to_owned()].into(),
            gpu_resource: "nvidia.com/gpu".to_owned(),
            probe_image: None,
            challenge_image: None,
            guards: false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn routers_are_blocks_of_addresses() {
        for block in ["192.0.2.7/32", "10.0.0.0/8", "2001:db8::/64"] {
            assert!(is_block(block), "{block}");
        }
        for other in ["192.0.2.7", "192.0.2.7/33", "2001:db8::/129", "host/8", "10.0.0.0/-1", ""] {
            assert!(!is_block(other), "{other}");
        }
        let config = Kubernetes { routers: vec!["host".to_owned()], ..Kubernetes::default() };
        assert!(config.validate().unwrap_err().to_string().contains("routers: `host`"));
    }
}
