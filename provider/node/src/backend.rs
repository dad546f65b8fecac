//! Opens the container engine of the settings.

use std::sync::Arc;

use anyhow::Result;
use iono_host::config::{Config, Engine};
use iono_host::engine;
use iono_runtime::{Runtime, Vault};
use iono_runtime_docker::DockerRuntime;

/// All fail-points at which a test can kill this program.
#[must_use]
pub fn all_fail_points() -> Vec<&'static [&'static str]> {
    vec![
        crate::FAIL_POINTS,
        iono_host::FAIL_POINTS,
        iono_chain::FAIL_POINTS,
        iono_runtime_docker::FAIL_POINTS,
        #[cfg(feature = "functions")]
        iono_function_node::FAIL_POINTS,
        #[cfg(feature = "kubernetes")]
        iono_runtime_kubernetes::FAIL_POINTS,
    ]
}

/// The engine of `config`, without a request to it.
///
/// # Errors
/// When its settings cannot be used: the message names the key.
pub async fn open(config: &Config, vault: Vault) -> Result<Arc<dyn Runtime>> {
    Ok(match config.runtime.engine {
        Engine::Docker => Arc::new(DockerRuntime::new(engine::docker_config(config, vault)?)),
        #[cfg(feature = "kubernetes")]
        Engine::Kubernetes => Arc::new(kubernetes::open(config, vault).await?),
        #[cfg(not(feature = "kubernetes"))]
        Engine::Kubernetes => {
            anyhow::bail!(
                "this provider was built without Kubernetes; build it with the feature `kubernetes`"
            )
        }
    })
}

#[cfg(feature = "kubernetes")]
mod kubernetes {
    use anyhow::{Context as _, Result};
    use iono_host::config::Config;
    use iono_runtime::Vault;
    use iono_runtime_kubernetes::{ClusterConfig, KubernetesConfig, KubernetesRuntime};

    pub(super) async fn open(config: &Config, vault: Vault) -> Result<KubernetesRuntime> {
        let kubernetes = &config.runtime.kubernetes;
        let cluster = ClusterConfig::load(kubernetes.kubeconfig.as_deref(), kubernetes.context.as_deref());
        let cluster = cluster.await.context("runtime.kubernetes.kubeconfig cannot be used")?;
        // Challenges and functions have to start while the registry of the provider's own image is down.
        let mut shared_images = kubernetes.shared_images.clone();
        shared_images.extend(kubernetes.challenge_image.clone());
        shared_images.extend(config.runtime.gpu_check_image.clone());
        Ok(KubernetesRuntime::new(
            cluster,
            KubernetesConfig {
                namespace: kubernetes.namespace.clone(),
                routers: kubernetes.routers.clone(),
                storage_class: kubernetes.storage_class.clone(),
                dns: config.runtime.dns.clone(),
                runtime_class: kubernetes.runtime_class.clone(),
                nodes: kubernetes.nodes.clone(),
                probe_image: kubernetes.probe_image.clone(),
                private_registries: &kubernetes.private_registries | &config.runtime.private_registries,
                shared_images,
                own_registries: iono_host::own_registries::load(&config.runtime.own_registries)?,
                gpu_resource: kubernetes.gpu_resource.clone(),
                has_guards: kubernetes.guards,
                ..KubernetesConfig::new(vault, config.engine_dir())
            },
        ))
    }
}
