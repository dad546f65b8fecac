//! Reports the cluster's versions and which limits it enforces. Network policies are tested with two pods.

mod policy_probe;
mod rights;
mod trial;

use std::sync::Arc;

use iono_runtime::{Capabilities, Enforcement, Limit, Machine, Right, RuntimeError};
use k8s_openapi::api::core::v1::Node;
use kube::api::{Api, ListParams};

use crate::KubernetesConfig;
use crate::cluster::Cluster;
use crate::cluster::requests::api_call;
use crate::inventory::Inventory;
use crate::session::Commands;
use policy_probe::PolicyProbe;
use trial::Trials;

/// What the cluster can do for leases, and what the provider's account may do in it.
#[derive(Debug)]
pub(crate) struct Checks {
    config: Arc<KubernetesConfig>,
    cluster: Arc<Cluster>,
    policies: PolicyProbe,
    inventory: Arc<Inventory>,
    pub(crate) trials: Trials,
}

impl Checks {
    pub(crate) fn new(
        config: Arc<KubernetesConfig>,
        cluster: Arc<Cluster>,
        commands: Arc<Commands>,
        inventory: Arc<Inventory>,
    ) -> Self {
        let policies = PolicyProbe::new(Arc::clone(&cluster), commands, Arc::clone(&config));
        let trials = Trials::new(Arc::clone(&config), Arc::clone(&cluster));
        Self { config, cluster, policies, inventory, trials }
    }

    /// See [`iono_runtime::Runtime::check`].
    pub(crate) async fn check(&self) -> Result<Capabilities, RuntimeError> {
        self.cluster.ensure_reachable().await?;
        let client = self.cluster.api.client().await?;
        let version = api_call(client.apiserver_version()).await?;
        let nodes = self.nodes().await?;
        let enforcement =
            |limit, enforced, note: &str| Enforcement { limit, enforced, note: note.to_owned() };
        let class = self.config.storage_class.as_deref().unwrap_or("the cluster's default");
        let limits = vec![
            enforcement(Limit::Cpu, true, "the kubelet's quota of each container"),
            enforcement(Limit::Memory, true, "the kubelet's limit of each container"),
            enforcement(Limit::Pids, true, "podPidsLimit of the kubelets; a manifest has no say"),
            enforcement(Limit::EphemeralDisk, true, "the kubelet ends a pod that wrote more, seconds later"),
            enforcement(Limit::VolumeSize, true, &format!("as far as storage class `{class}` keeps sizes")),
            self.policies.egress_enforcement().await?,
            enforcement(Limit::SecretFiles, true, "the kubelet mounts them from memory"),
            self.gpu_support().await?,
        ];
        let details = nodes.iter().map(|node| {
            let name = node.metadata.name.as_deref().unwrap_or_default();
            let info = node.status.as_ref().and_then(|status| status.node_info.as_ref());
            let info = info.map(|i| {
                format!("{}, kernel {}, {}", i.kubelet_version, i.kernel_version, i.container_runtime_version)
            });
            format!("node {name}: {}", info.unwrap_or_default())
        });
        Ok(Capabilities {
            engine: "kubernetes".to_owned(),
            version: version.git_version,
            api_version: format!("{}.{}", version.major, version.minor),
            details: details.collect(),
            limits,
        })
    }

    async fn nodes(&self) -> Result<Vec<Node>, RuntimeError> {
        let nodes: Api<Node> = Api::all(self.cluster.api.client().await?);
        let labels: Vec<String> =
            self.config.nodes.iter().map(|(name, value)| format!("{name}={value}")).collect();
        Ok(api_call(nodes.list(&ListParams::default().labels(&labels.join(",")))).await?.items)
    }

    /// See [`iono_runtime::Runtime::gpu_support`].
    pub(crate) async fn gpu_support(&self) -> Result<Enforcement, RuntimeError> {
        Ok(gpu_support(&self.inventory.machines().await?, &self.config.gpu_resource))
    }

    /// See [`iono_runtime::Runtime::rights`].
    pub(crate) async fn rights(&self) -> Result<Vec<Right>, RuntimeError> {
        rights::rights(self.cluster.api.client().await?, &self.config.namespace).await
    }
}

fn gpu_support(machines: &[Machine], resource: &str) -> Enforcement {
    let count: u64 = machines.iter().map(|machine| machine.all.gpus).sum();
    let withheld = machines.iter().find_map(|machine| machine.gpus_withheld.clone());
    let note = match count {
        0 => {
            withheld.unwrap_or_else(|| format!("no node has {resource}: install the vendor's device plugin"))
        }
        _ => format!("{count} of {resource}, assigned by the vendor's device plugin"),
    };
    Enforcement { limit: Limit::Gpu, enforced: count > 0, note }
}
