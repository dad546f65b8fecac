//! Configuration by the cluster's owner.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use iono_image_registry::OwnAccess;
use iono_runtime::{RuntimeError, Vault};
use kube::config::{KubeConfigOptions, Kubeconfig};

use iono_runtime::error::with_causes;

/// Settings for the objects of leases.
#[derive(Debug, Clone)]
pub struct KubernetesConfig {
    /// The provider's key for fingerprints and manifests; includes the owner's identity.
    pub vault: Vault,
    /// Folder for saved logs and the cluster's identity.
    pub data_dir: PathBuf,
    /// Namespace of the provider's own pods. Leases accept connections from there, which the router needs.
    /// Kubernetes also lets each node reach its own pods.
    pub namespace: String,
    /// Address blocks of a router that runs outside the cluster or in the host network.
    pub routers: Vec<String>,
    /// Class of persistent volumes; the cluster's default when `None`.
    pub storage_class: Option<String>,
    /// Name servers beside the cluster's DNS pods, such as one on each node.
    pub dns: Vec<IpAddr>,
    /// Runtime class for the containers (`gvisor`, `kata`); the cluster's default when `None`.
    pub runtime_class: Option<String>,
    /// Labels of the nodes that leases may run on.
    pub nodes: BTreeMap<String, String>,
    /// An image with a shell, `nc` and `tar`, for testing whether network policies are enforced, for trial pods and
    /// for reading kept volumes.
    pub probe_image: Option<String>,
    /// Registries on private networks that leases may use, as written in image names (`localhost:5000`).
    pub private_registries: BTreeSet<String>,
    /// Images that any tenant may run by their tag without the word of a registry, written as in manifests. A final
    /// `*` stands for any rest.
    pub shared_images: BTreeSet<String>,
    /// The provider's mirrors and logins, which serve public images only.
    pub own_registries: Vec<OwnAccess>,
    /// Name of the nodes' GPU resource: `nvidia.com/gpu`, `amd.com/gpu`.
    pub gpu_resource: String,
    /// Whether each node has a guard, which limits and records the traffic of leases.
    pub has_guards: bool,
}

impl KubernetesConfig {
    /// The default settings.
    #[must_use]
    pub fn new(vault: Vault, data_dir: impl Into<PathBuf>) -> Self {
        Self {
            vault,
            data_dir: data_dir.into(),
            probe_image: None,
            namespace: "ionosphere".to_owned(),
            routers: Vec::new(),
            storage_class: None,
            dns: Vec::new(),
            runtime_class: None,
            nodes: BTreeMap::new(),
            private_registries: BTreeSet::new(),
            shared_images: BTreeSet::new(),
            own_registries: Vec::new(),
            gpu_resource: "nvidia.com/gpu".to_owned(),
            has_guards: false,
        }
    }
}

/// Loads the connection settings of a cluster.
pub struct ClusterConfig;

impl ClusterConfig {
    /// Reads a kubeconfig file, optionally with one of its contexts. Without a file: `KUBECONFIG`, the default
    /// file, or the service account of the pod that this runs in.
    ///
    /// # Errors
    /// If no configuration is found or it cannot be read.
    pub async fn load(file: Option<&Path>, context: Option<&str>) -> Result<kube::Config, RuntimeError> {
        let options =
            KubeConfigOptions { context: context.map(str::to_owned), ..KubeConfigOptions::default() };
        let unusable = |error: &dyn std::error::Error| RuntimeError::Refused(with_causes(error));
        match file {
            Some(file) => {
                let kubeconfig = Kubeconfig::read_from(file).map_err(|error| unusable(&error))?;
                kube::Config::from_custom_kubeconfig(kubeconfig, &options)
                    .await
                    .map_err(|error| unusable(&error))
            }
            None if context.is_some() => {
                kube::Config::from_kubeconfig(&options).await.map_err(|error| unusable(&error))
            }
            None => kube::Config::infer().await.map_err(|error| unusable(&error)),
        }
    }
}
