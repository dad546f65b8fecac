//! A store in memory.

use std::collections::BTreeMap;

use alloy::primitives::B256;
use async_trait::async_trait;
use iono_error::Result;
use iono_identity::ClientIdentity;
use parking_lot::Mutex;
use zeroize::Zeroizing;

use super::Store;
use super::record::DeploymentRecord;
use crate::renewal_plan::RenewalPlan;

/// A store that ends with the process, so another one cannot resume its deployments.
#[derive(Default)]
pub struct MemoryStore {
    deployments: Mutex<BTreeMap<B256, DeploymentRecord>>,
    renewal_plans: Mutex<BTreeMap<B256, RenewalPlan>>,
    /// The client certificates as PEM, by name.
    certificates: Mutex<BTreeMap<String, Zeroizing<String>>>,
}

#[async_trait]
impl Store for MemoryStore {
    async fn deployment(&self, hash: B256) -> Result<Option<DeploymentRecord>> {
        Ok(self.deployments.lock().get(&hash).cloned())
    }

    async fn deployments(&self) -> Result<Vec<DeploymentRecord>> {
        Ok(self.deployments.lock().values().cloned().collect())
    }

    async fn save_deployment(&self, record: &DeploymentRecord) -> Result<()> {
        self.deployments.lock().insert(record.hash, record.clone());
        Ok(())
    }

    async fn remove_deployment(&self, hash: B256) -> Result<()> {
        self.deployments.lock().remove(&hash);
        self.save_renewal_plan(hash, None).await
    }

    async fn renewal_plan(&self, hash: B256) -> Result<Option<RenewalPlan>> {
        Ok(self.renewal_plans.lock().get(&hash).cloned())
    }

    async fn save_renewal_plan(&self, hash: B256, plan: Option<&RenewalPlan>) -> Result<()> {
        match plan {
            Some(plan) => self.renewal_plans.lock().insert(hash, plan.clone()),
            None => self.renewal_plans.lock().remove(&hash),
        };
        Ok(())
    }

    async fn certificate(&self, name: &str) -> Result<Option<ClientIdentity>> {
        Ok(self.certificates.lock().get(name).and_then(|pem| ClientIdentity::from_pem(pem, name).ok()))
    }

    async fn save_certificate(&self, name: &str, identity: &ClientIdentity) -> Result<()> {
        self.certificates.lock().insert(name.to_owned(), identity.to_pem());
        Ok(())
    }
}
