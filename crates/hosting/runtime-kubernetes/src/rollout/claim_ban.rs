//! Forbids new claims in a lease's namespace, except while the lease gets new volumes.
//!
//! A StatefulSet replaces a deleted claim by an empty one, but makes no pod if that fails. The ban is a quota of no
//! claims, which leaves the existing ones alone, and holds while the provider is down.

use std::collections::HashSet;
use std::sync::Arc;

use iono_primitives::LeaseId;
use iono_runtime::RuntimeError;
use k8s_openapi::api::core::v1::ResourceQuota;
use kube::api::{Api, DeleteParams};
use serde_json::json;
use tokio::sync::Mutex;

use crate::cluster::Cluster;
use crate::cluster::requests::{self, api_call, ignore_not_found};
use crate::names::CLAIM_BAN;

/// The bans of all leases.
#[derive(Debug)]
pub(super) struct ClaimBans {
    cluster: Arc<Cluster>,
    /// The leases whose ban this process has imposed or lifted.
    decided: Mutex<HashSet<LeaseId>>,
}

impl ClaimBans {
    pub(super) fn new(cluster: Arc<Cluster>) -> Self {
        Self { cluster, decided: Mutex::default() }
    }

    /// Allows new claims until [`Self::impose`].
    pub(super) async fn lift(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        self.decided.lock().await.insert(lease);
        let quotas: Api<ResourceQuota> = self.cluster.lease_api(lease).await?;
        ignore_not_found(api_call(quotas.delete(CLAIM_BAN, &DeleteParams::default())).await)
    }

    /// Forbids new claims. If that fails, [`Self::catch_up`] tries again.
    pub(super) async fn impose(&self, lease: LeaseId) {
        self.forget(lease).await;
        self.catch_up(lease).await;
    }

    /// Forbids new claims, unless this process has imposed or lifted the lease's ban already. An earlier process may
    /// have ended while the ban was lifted.
    pub(super) async fn catch_up(&self, lease: LeaseId) {
        let mut decided = self.decided.lock().await;
        if decided.contains(&lease) {
            return;
        }
        if let Err(error) = self.create_quota(lease).await {
            tracing::warn!(%lease, %error, "the cluster can still replace a deleted claim by an empty one");
            return;
        }
        decided.insert(lease);
    }

    pub(super) async fn forget(&self, lease: LeaseId) {
        self.decided.lock().await.remove(&lease);
    }

    async fn create_quota(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        let quota = json!({
            "apiVersion": "v1",
            "kind": "ResourceQuota",
            "metadata": {"name": CLAIM_BAN, "labels": self.cluster.names.labels(lease)},
            "spec": {"hard": {"persistentvolumeclaims": "0"}},
        });
        let quotas: Api<ResourceQuota> = self.cluster.lease_api(lease).await?;
        ignore_not_found(requests::apply(&quotas, CLAIM_BAN, &quota).await)
    }
}
