//! Stores the encrypted manifest of each lease in a Secret in the provider's namespace, where a provider that lost
//! its disk finds it again.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use iono_primitives::LeaseId;
use iono_runtime::RuntimeError;
use iono_runtime::api::MAX_SEALED_MANIFEST;
use iono_telemetry::fail_point;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::api::{Api, DeleteParams};

use crate::cluster::Cluster;
use crate::cluster::requests::{self, api_call, ignore_not_found};
use crate::names::{annotation, key};

const DATA_KEY: &str = "sealed";
/// Timeout for a change to appear in the cache.
const CACHE_TIMEOUT: Duration = Duration::from_secs(30);

/// The stored manifests of all leases.
#[derive(Debug)]
pub(crate) struct Manifests {
    cluster: Arc<Cluster>,
    /// The provider's namespace.
    namespace: String,
}

impl Manifests {
    pub(crate) fn new(cluster: Arc<Cluster>, namespace: String) -> Self {
        Self { cluster, namespace }
    }

    async fn secrets(&self) -> Result<Api<Secret>, RuntimeError> {
        Ok(Api::namespaced(self.cluster.api.client().await?, &self.namespace))
    }

    pub(crate) fn manifest_name(&self, lease: LeaseId) -> String {
        format!("{}-manifest", self.cluster.names.namespace(lease))
    }

    /// See [`iono_runtime::Runtime::store_manifest`].
    pub(crate) async fn store(&self, lease: LeaseId, sealed: &[u8]) -> Result<(), RuntimeError> {
        if sealed.len() > MAX_SEALED_MANIFEST {
            let text = format!(
                "the sealed manifest has {} bytes, at most {MAX_SEALED_MANIFEST} are kept",
                sealed.len()
            );
            return Err(RuntimeError::Refused(text));
        }
        self.cluster.ensure_reachable().await?;
        let mut labels = self.cluster.names.labels(lease);
        labels.insert(key("manifest"), String::new());
        let name = self.manifest_name(lease);
        let secret = Secret {
            metadata: ObjectMeta { name: Some(name.clone()), labels: Some(labels), ..ObjectMeta::default() },
            data: Some(BTreeMap::from([(DATA_KEY.to_owned(), ByteString(sealed.to_vec()))])),
            ..Secret::default()
        };
        let secrets = self.secrets().await?;
        match requests::apply(&secrets, &name, &secret).await {
            Err(RuntimeError::NotFound(_)) => {
                self.cluster.create_provider_namespace(&self.namespace).await?;
                requests::apply(&secrets, &name, &secret).await?;
            }
            other => drop(other?),
        }
        fail_point("kubernetes.after_manifest");
        self.cluster
            .wait_until(lease, "the cluster takes the manifest", CACHE_TIMEOUT, || {
                self.cluster.snapshot(lease).manifests.contains(&lease)
            })
            .await
    }

    /// See [`iono_runtime::Runtime::load_manifest`].
    pub(crate) async fn load(&self, lease: LeaseId) -> Result<Option<Vec<u8>>, RuntimeError> {
        self.cluster.ensure_reachable().await?;
        let secret = api_call(self.secrets().await?.get_opt(&self.manifest_name(lease))).await?;
        Ok(secret.and_then(|secret| secret.data?.remove(DATA_KEY)).map(|bytes| bytes.0))
    }

    /// Whether the cached copy of a lease's stored manifest has this annotation.
    pub(crate) fn is_annotated(&self, lease: LeaseId, name: &str) -> bool {
        let cached = self.cluster.cache.manifests.of_lease(lease);
        cached.iter().any(|secret| annotation(&secret.metadata, name).is_some())
    }

    /// Asks the API server for an annotation of a lease's stored manifest.
    pub(crate) async fn annotation(
        &self,
        lease: LeaseId,
        name: &str,
    ) -> Result<Option<String>, RuntimeError> {
        let secret = api_call(self.secrets().await?.get_metadata_opt(&self.manifest_name(lease))).await?;
        Ok(secret.and_then(|secret| annotation(&secret.metadata, name).map(str::to_owned)))
    }

    /// Annotates a lease's stored manifest, if it has one. The annotation stays when another manifest is stored.
    pub(crate) async fn annotate(&self, lease: LeaseId, name: &str, value: &str) -> Result<(), RuntimeError> {
        let patch = serde_json::json!({"metadata": {"annotations": {key(name): value}}});
        ignore_not_found(requests::merge(&self.secrets().await?, &self.manifest_name(lease), &patch).await)
    }

    /// Removes the stored manifest of a lease.
    pub(crate) async fn remove(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        let secrets = self.secrets().await?;
        ignore_not_found(
            api_call(secrets.delete(&self.manifest_name(lease), &DeleteParams::default())).await,
        )?;
        self.cluster
            .wait_until(lease, "the stored manifest goes", CACHE_TIMEOUT, || {
                self.cluster.snapshot(lease).manifests.is_empty()
            })
            .await
    }
}
