//! Notes which volume is behind each PersistentVolumeClaim ("claim") of a lease, and so finds data that is gone.
//!
//! A claim's name does not show whether it was deleted and made anew. The record is an annotation of the lease's
//! stored manifest, so it outlasts the lease's namespace and the provider's disk.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use iono_primitives::LeaseId;
use iono_runtime::RuntimeError;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::api::Api;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::cluster::Cluster;
use crate::cluster::requests::api_call;
use crate::manifests::Manifests;
use crate::names::{CLAIM_BAN, key};
use crate::pod_status::{is_terminating, phase, uid_of};

const ANNOTATION: &str = "volumes";
/// How long a lease whose pods have not changed goes without another look at its claims.
const RECHECK_AFTER: Duration = Duration::from_secs(60);

/// The bindings of a lease's claims, by the claims' names.
type Record = BTreeMap<String, Binding>;

/// What a claim is bound to.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Binding {
    volume: String,
    /// The claim's uid. A provisioner of local disks wipes a released volume and offers it again under the same name.
    /// So only this tells a new claim from the old one.
    claim_uid: String,
}

/// A claim that no longer leads to the lease's data.
#[derive(Debug)]
pub(crate) struct LostClaim {
    pub(crate) lease: LeaseId,
    pub(crate) claim: String,
    volume: String,
}

/// The last time at which all claims of a lease were there and noted.
#[derive(Debug)]
struct LastCheck {
    at: Instant,
    running_pods: BTreeSet<String>,
}

/// The records of all leases.
#[derive(Debug)]
pub(crate) struct ClaimRecords {
    cluster: Arc<Cluster>,
    manifests: Arc<Manifests>,
    last_checks: Mutex<HashMap<LeaseId, LastCheck>>,
    /// Held from reading a record until it is written.
    changing: tokio::sync::Mutex<()>,
}

impl ClaimRecords {
    pub(crate) fn new(cluster: Arc<Cluster>, manifests: Arc<Manifests>) -> Self {
        Self { cluster, manifests, last_checks: Mutex::default(), changing: tokio::sync::Mutex::default() }
    }

    /// Whether the lease has a record.
    pub(crate) fn has_any(&self, lease: LeaseId) -> bool {
        self.manifests.is_annotated(lease, ANNOTATION)
    }

    /// Whether all these claims are noted.
    pub(crate) async fn has_all(&self, lease: LeaseId, claims: &[String]) -> Result<bool, RuntimeError> {
        let record = self.read(lease).await?;
        Ok(claims.iter().all(|claim| record.contains_key(claim)))
    }

    /// The lease's noted claims that are gone, or were made anew.
    pub(crate) async fn lost(&self, lease: LeaseId) -> Result<Vec<LostClaim>, RuntimeError> {
        if !self.has_any(lease) {
            return Ok(Vec::new());
        }
        let mut lost = Record::new();
        for (claim, noted) in self.read(lease).await? {
            if self.binding_of(lease, &claim).await?.as_ref() != Some(&noted) {
                lost.insert(claim, noted);
            }
        }
        if !lost.is_empty() {
            // An update may have forgotten and deleted a claim since the record was read.
            let record = self.read(lease).await?;
            lost.retain(|claim, noted| record.get(claim) == Some(&*noted));
        }
        Ok(lost.into_iter().map(|(claim, noted)| LostClaim { lease, claim, volume: noted.volume }).collect())
    }

    /// [`Self::note`] and [`Self::lost`] for a caller that asks every few seconds. The cluster does not delete a claim
    /// while a pod uses it. So while the same pods run, the API server is asked only once in `RECHECK_AFTER`.
    pub(crate) async fn watch(&self, lease: LeaseId) -> Result<Vec<LostClaim>, RuntimeError> {
        let running_pods: BTreeSet<String> =
            self.running_pods(lease).iter().map(|pod| uid_of(pod).to_owned()).collect();
        self.last_checks.lock().retain(|_, check| check.at.elapsed() < RECHECK_AFTER);
        if self.last_checks.lock().get(&lease).is_some_and(|check| check.running_pods == running_pods) {
            return Ok(Vec::new());
        }
        self.last_checks.lock().remove(&lease);
        self.note(lease).await?;
        let lost = self.lost(lease).await?;
        // A deleted claim disappears some time after its pod. So the result is remembered only if every pod runs.
        let all_pods_run =
            self.cluster.cache.pods.of_lease(lease).iter().all(|pod| running_pods.contains(uid_of(pod)));
        if lost.is_empty() && all_pods_run {
            self.last_checks.lock().insert(lease, LastCheck { at: Instant::now(), running_pods });
        }
        Ok(lost)
    }

    /// Adds the claims of running pods that the record lacks.
    pub(crate) async fn note(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        let _changing = self.changing.lock().await;
        let mut used: Vec<String> = self.running_pods(lease).iter().flat_map(|pod| claims_of(pod)).collect();
        if used.is_empty() {
            return Ok(());
        }
        let mut record = self.read(lease).await?;
        used.retain(|claim| !record.contains_key(claim));
        if used.is_empty() {
            return Ok(());
        }
        for claim in used {
            if let Some(binding) = self.binding_of(lease, &claim).await? {
                record.insert(claim, binding);
            }
        }
        self.write(lease, &record).await
    }

    /// Takes a claim out of the record, before an update deletes it.
    pub(crate) async fn forget(&self, lease: LeaseId, claim: &str) -> Result<(), RuntimeError> {
        let _changing = self.changing.lock().await;
        let mut record = self.read(lease).await?;
        record.remove(claim);
        self.write(lease, &record).await
    }

    /// Says what is lost and what the owner can do; `None` if nothing is.
    pub(crate) fn explain(&self, lost: &[LostClaim]) -> Option<String> {
        let LostClaim { lease, claim, volume } = lost.first()?;
        let namespace = self.cluster.names.namespace(*lease);
        Some(format!(
            "the claim {claim} in the namespace {namespace} has lost its volume {volume} (lost claims: {}); delete \
             the quota {CLAIM_BAN} there, restore the claim and remove the annotation {} of the Secret {}, or \
             give the data up with `provider accept-loss`",
            lost.len(),
            key(ANNOTATION),
            self.manifests.manifest_name(*lease)
        ))
    }

    fn running_pods(&self, lease: LeaseId) -> Vec<Arc<Pod>> {
        let mut pods = self.cluster.cache.pods.of_lease(lease);
        pods.retain(|pod| phase(pod) == "Running" && !is_terminating(pod));
        pods
    }

    async fn binding_of(&self, lease: LeaseId, claim: &str) -> Result<Option<Binding>, RuntimeError> {
        let claims: Api<PersistentVolumeClaim> = self.cluster.lease_api(lease).await?;
        Ok(api_call(claims.get_opt(claim)).await?.and_then(binding))
    }

    async fn read(&self, lease: LeaseId) -> Result<Record, RuntimeError> {
        let Some(text) = self.manifests.annotation(lease, ANNOTATION).await? else {
            return Ok(Record::new());
        };
        serde_json::from_str(&text).map_err(|error| {
            RuntimeError::Engine(format!(
                "the annotation `{ANNOTATION}` of lease {lease}'s stored manifest is damaged ({error}); remove it"
            ))
        })
    }

    async fn write(&self, lease: LeaseId, record: &Record) -> Result<(), RuntimeError> {
        self.manifests.annotate(lease, ANNOTATION, &serde_json::json!(record).to_string()).await
    }
}

/// The names of the claims that a pod mounts.
fn claims_of(pod: &Pod) -> Vec<String> {
    let volumes = pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten());
    volumes.filter_map(|volume| Some(volume.persistent_volume_claim.as_ref()?.claim_name.clone())).collect()
}

/// What a claim is bound to; `None` unless its phase is `Bound`. A claim whose volume was deleted still names it, but
/// has the phase `Lost`.
fn binding(claim: PersistentVolumeClaim) -> Option<Binding> {
    let is_bound = claim.status?.phase? == "Bound";
    is_bound.then_some(Binding { volume: claim.spec?.volume_name?, claim_uid: claim.metadata.uid? })
}
