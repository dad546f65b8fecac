//! A lease's manifest, from the store to the provider and back.
//!
//! The chain has only the hash of the manifest and a random salt. The *agreed* manifest is the one with that hash. The
//! client's store and the provider each have a copy, so either can replace the other's if that is lost.

use std::time::{Duration, Instant};

use alloy::primitives::B256;
use iono_error::{Error, ErrorKind, Result};
use iono_lease_api::{ManifestReceipt, SaltedManifest};
use serde::Serialize;

use super::find_order::order_of;
use super::{Lease, terms};
use crate::images::upload::send_images;
use crate::manifest::Manifest;
use crate::remote::{self, Permission, RemoteContext, RemoteLease, is_behind};
use crate::store::DeploymentRecord;

/// How long the provider may take to see its own confirmation on the chain.
const PROVIDER_SYNC_TIMEOUT: Duration = Duration::from_secs(60);
/// Delay between two attempts to send the manifest.
const RETRY_DELAY: Duration = Duration::from_millis(300);

/// The manifest whose hash is on the chain.
#[derive(Debug, Clone)]
pub struct AgreedManifest {
    /// The manifest with its secrets and salt.
    pub manifest: SaltedManifest,
    /// Where the manifest was found.
    pub source: ManifestSource,
}

/// Where a manifest was found.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ManifestSource {
    /// The manifest was in the client's store.
    Kept,
    /// The manifest came from the provider. It is in the store again now.
    Provider,
}

/// A manifest that the provider has accepted.
#[derive(Debug, Clone, Serialize)]
pub struct ManifestSent {
    /// The lease's number.
    pub lease: u64,
    /// Salted hash of the manifest.
    pub manifest_hash: B256,
    /// Whether the provider lacked the manifest.
    pub changed: bool,
}

impl Lease {
    /// The manifest that matches the hash on the chain, from the store or else from the provider.
    pub async fn manifest(&self) -> Result<AgreedManifest> {
        let chain = self.client.chain();
        let hash = terms::load(chain, self.id).await?.manifest_hash;
        if let Some(kept) = self.kept_record(hash).await? {
            return Ok(AgreedManifest { manifest: kept.salted()?, source: ManifestSource::Kept });
        }
        let remote = self.connect(Permission::Write).await?;
        let salted = remote
            .api
            .get_manifest(remote.lease)
            .await
            .or_remote("neither this machine nor the provider has the manifest")?;
        if salted.hash() != hash {
            return Err(Error::new(
                ErrorKind::Provider,
                format!("the provider returned another manifest than the one agreed on ({hash})"),
            )
            .hint("nothing was kept; `iono update LEASE FILE` agrees on a manifest that you have"));
        }
        let mut record = DeploymentRecord::new(chain, self.client.address().await?, &salted, None)?;
        (record.order, record.done) = (Some(self.id), true);
        self.client.store().save_deployment(&record).await?;
        Ok(AgreedManifest { manifest: salted, source: ManifestSource::Provider })
    }

    /// The manifest that the provider has, checked against the chain. The store is not used.
    pub async fn provider_manifest(&self) -> Result<SaltedManifest> {
        let remote = self.connect(Permission::Write).await?;
        let terms = terms::load(self.client.chain(), self.id).await?;
        let manifest = remote.api.get_manifest(remote.lease).await;
        let manifest = manifest.or_remote("the provider does not give the lease's manifest")?;
        if manifest.hash() != terms.manifest_hash {
            return Err(Error::new(
                ErrorKind::Provider,
                "the provider has another manifest than the one on the chain",
            )
            .hint(format!("iono send-manifest {}", remote.lease)));
        }
        Ok(manifest)
    }

    /// Sends the stored manifest to the provider again, unless it differs from `expected`.
    pub async fn send_manifest(&self, expected: Option<&Manifest>) -> Result<ManifestSent> {
        let chain = self.client.chain();
        let hash = terms::load(chain, self.id).await?.manifest_hash;
        let Some(mut kept) = self.kept_record(hash).await? else {
            // Without the salt a file cannot be checked against the hash.
            let message = format!("this machine has neither manifest nor salt of lease {}", self.id);
            return Err(Error::new(ErrorKind::Setup, message).hint(format!(
                "`iono manifest get {lease}` returns them if the provider has them; else \
                 `iono update {lease} FILE` agrees on a manifest anew",
                lease = self.id
            )));
        };
        let salted = kept.salted()?;
        if let Some(expected) = expected {
            let expected = self.with_own_images(expected).await?;
            let path = &expected.path;
            let deployment = expected.parse()?;
            expected.warn(&self.client, &deployment.warnings);
            if expected.with_new_salt(&deployment)?.manifest() != salted.manifest() {
                let message = format!("{} is not what lease {} was ordered with", path.display(), self.id);
                return Err(Error::new(ErrorKind::Manifest, message)
                    .hint("its hash is on the chain: `iono update LEASE FILE` agrees on another manifest"));
            }
        }
        let remote = self.connect(Permission::Write).await?;
        if !kept.done {
            self.allow_completion(&salted).await?;
        }
        send_images(&self.client, &remote, &salted).await?;
        let receipt = put_manifest(&remote, &salted).await?;
        kept.done = true;
        self.client.store().save_deployment(&kept).await?;
        Ok(ManifestSent { lease: self.id, manifest_hash: receipt.hash, changed: receipt.changed })
    }

    /// The stored record with this hash, if it belongs to this lease. The hash alone does not prove that. The signer of
    /// a spending key can give its own lease the hash of any other lease, and its provider would then be sent the
    /// secrets of that other lease.
    pub(super) async fn kept_record(&self, hash: B256) -> Result<Option<DeploymentRecord>> {
        let Some(record) = self.client.store().deployment(hash).await? else { return Ok(None) };
        let chain = self.client.chain();
        if record.chain_id != chain.book.chain_id || record.order_book != chain.book.order_book {
            return Ok(None);
        }
        // The record lacks the order's number after a crash, and has an outdated one after a re-org. The order is then
        // looked up on the chain.
        let is_own = record.order == Some(self.id) || order_of(chain, &record).await? == Some(self.id);
        Ok(is_own.then_some(record))
    }
}

/// Sends a manifest; retries while the provider has not seen its own confirmation.
pub(crate) async fn put_manifest(remote: &RemoteLease, manifest: &SaltedManifest) -> Result<ManifestReceipt> {
    let deadline = Instant::now() + PROVIDER_SYNC_TIMEOUT;
    loop {
        match remote.api.put_manifest(remote.lease, manifest).await {
            Ok(receipt) => return Ok(receipt),
            Err(error) if Instant::now() < deadline && is_behind(&error) => {
                tokio::time::sleep(RETRY_DELAY).await
            }
            Err(error) => return Err(remote::failure("the provider did not take the manifest", error)),
        }
    }
}
