//! A store in a folder.

use std::path::{Path, PathBuf};

use alloy::primitives::B256;
use async_trait::async_trait;
use iono_error::{Error, ErrorContext, ErrorKind, Result};
use iono_identity::ClientIdentity;

use super::Store;
use super::record::DeploymentRecord;
use crate::renewal_plan::RenewalPlan;

/// Keeps `leases/HASH.json`, `leases/HASH.renewal.json` and `certificates/NAME.pem` in a folder, with mode 0600.
/// Several processes may share it.
#[derive(Debug, Clone)]
pub struct DirectoryStore {
    leases: PathBuf,
    certificates: PathBuf,
}

impl DirectoryStore {
    /// A store below `root`, which is created at the first write.
    pub fn new(root: impl AsRef<Path>) -> Self {
        Self { leases: root.as_ref().join("leases"), certificates: root.as_ref().join("certificates") }
    }

    fn deployment_path(&self, hash: B256) -> PathBuf {
        self.leases.join(format!("{hash}.json"))
    }

    fn renewal_path(&self, hash: B256) -> PathBuf {
        self.leases.join(format!("{hash}.renewal.json"))
    }

    fn certificate_path(&self, name: &str) -> PathBuf {
        self.certificates.join(format!("{name}.pem"))
    }
}

#[async_trait]
impl Store for DirectoryStore {
    async fn deployment(&self, hash: B256) -> Result<Option<DeploymentRecord>> {
        let path = self.deployment_path(hash);
        if !path.is_file() {
            return Ok(None);
        }
        let text = iono_private_files::read_text(&path, ErrorKind::Setup)?;
        // The parser's message may quote the file, which contains secrets, so only the position is shown.
        let damaged = |error: serde_json::Error| {
            let place = format!("line {}, column {}", error.line(), error.column());
            Error::new(ErrorKind::Setup, format!("{} is damaged at {place}", path.display()))
                .hint("remove it: the provider has the manifest too")
        };
        serde_json::from_str(&text).map(Some).map_err(damaged)
    }

    async fn deployments(&self) -> Result<Vec<DeploymentRecord>> {
        let folder = &self.leases;
        if !folder.is_dir() {
            return Ok(Vec::new());
        }
        let entries = std::fs::read_dir(folder)
            .or_fail(ErrorKind::Setup, format_args!("cannot read {}", folder.display()))?;
        let mut found = Vec::new();
        for entry in entries.flatten() {
            let hash = entry.path().file_stem().and_then(|stem| stem.to_str()?.parse::<B256>().ok());
            if let Some(hash) = hash {
                found.extend(self.deployment(hash).await?);
            }
        }
        Ok(found)
    }

    async fn save_deployment(&self, record: &DeploymentRecord) -> Result<()> {
        let text =
            serde_json::to_vec_pretty(record).or_fail(ErrorKind::Failed, "cannot write the lease's file")?;
        iono_private_files::write_private(&self.deployment_path(record.hash), &text)
    }

    async fn remove_deployment(&self, hash: B256) -> Result<()> {
        remove_if_present(&self.deployment_path(hash))?;
        remove_if_present(&self.renewal_path(hash))
    }

    async fn renewal_plan(&self, hash: B256) -> Result<Option<RenewalPlan>> {
        let path = self.renewal_path(hash);
        if !path.is_file() {
            return Ok(None);
        }
        serde_json::from_str(&iono_private_files::read_text(&path, ErrorKind::Setup)?).or_hint(
            ErrorKind::Setup,
            format_args!("{} is damaged", path.display()),
            "remove it, and run `iono extend LEASE --renew` once the lease runs",
        )
    }

    async fn save_renewal_plan(&self, hash: B256, plan: Option<&RenewalPlan>) -> Result<()> {
        let path = self.renewal_path(hash);
        let Some(plan) = plan else { return remove_if_present(&path) };
        let text = serde_json::to_vec(plan).or_fail(ErrorKind::Failed, "cannot write the lease's file")?;
        iono_private_files::write_private(&path, &text)
    }

    async fn certificate(&self, name: &str) -> Result<Option<ClientIdentity>> {
        Ok(ClientIdentity::load(&self.certificate_path(name)).ok())
    }

    async fn save_certificate(&self, name: &str, identity: &ClientIdentity) -> Result<()> {
        identity
            .save(&self.certificate_path(name))
            .or_fail(ErrorKind::Setup, "cannot make a client certificate")
    }
}

fn remove_if_present(path: &Path) -> Result<()> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(error).or_fail(ErrorKind::Setup, "cannot remove the lease's file")
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_plan_of_renewal_outlives_the_process_and_goes_with_its_record() {
        let dir = tempfile::tempdir().unwrap();
        let plan = RenewalPlan { seconds: 60, budget: Some("1.5".to_owned()) };
        DirectoryStore::new(dir.path()).save_renewal_plan(B256::ZERO, Some(&plan)).await.unwrap();
        let store = DirectoryStore::new(dir.path());
        assert_eq!(store.renewal_plan(B256::ZERO).await, Ok(Some(plan)));
        assert!(store.deployments().await.unwrap().is_empty());
        store.remove_deployment(B256::ZERO).await.unwrap();
        assert_eq!(store.renewal_plan(B256::ZERO).await, Ok(None));
    }

    #[tokio::test]
    async fn a_damaged_file_is_named_without_what_is_in_it() {
        let dir = tempfile::tempdir().unwrap();
        let store = DirectoryStore::new(dir.path());
        iono_private_files::write_private(
            &store.deployment_path(B256::ZERO),
            b"{\n\"chain_id\": \"hunter2\"}",
        )
        .unwrap();
        let failure = store.deployment(B256::ZERO).await.err().unwrap();
        assert!(failure.message.contains("line 2") && !failure.message.contains("hunter2"), "{failure}");
    }
}
