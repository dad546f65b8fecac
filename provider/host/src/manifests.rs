//! Stores the leases' manifests. The engine keeps them encrypted, so that they survive a restart. A provider
//! derives the key from its hot key, so that they survive the loss of its disk as well.

use std::collections::HashMap;
use std::sync::Arc;

use alloy::primitives::B256;
use bytes::Bytes;
use iono_lease_api::SaltedManifest;
use iono_primitives::LeaseId;
use iono_runtime::{Runtime, RuntimeError, Vault};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;

/// Length of the salt in front of the canonical manifest.
const SALT_BYTES: usize = 32;

/// All manifests of this host.
pub struct ManifestStore {
    runtime: Arc<dyn Runtime>,
    vault: Vault,
    /// Cached manifests; `None` when the engine has none.
    cache: Mutex<HashMap<LeaseId, Option<Arc<SaltedManifest>>>>,
    /// Counts stored manifests, to notify waiting tasks.
    stored: watch::Sender<u64>,
}

impl ManifestStore {
    /// Stores manifests in `runtime`, encrypted with `vault`.
    #[must_use]
    pub fn new(runtime: Arc<dyn Runtime>, vault: Vault) -> Self {
        Self { runtime, vault, cache: Mutex::default(), stored: watch::Sender::new(0) }
    }

    /// The secret key of a lease in private networks.
    #[must_use]
    pub fn network_key(&self, lease: LeaseId) -> [u8; 32] {
        self.vault.network_key(lease)
    }

    fn cache(&self) -> MutexGuard<'_, HashMap<LeaseId, Option<Arc<SaltedManifest>>>> {
        self.cache.lock()
    }

    /// The manifest of a lease; `None` when there is none.
    ///
    /// # Errors
    /// [`RuntimeError`] when the engine does not answer.
    pub async fn get(&self, lease: LeaseId) -> Result<Option<Arc<SaltedManifest>>, RuntimeError> {
        if let Some(known) = self.cache().get(&lease) {
            return Ok(known.clone());
        }
        let sealed = self.runtime.load_manifest(lease).await?;
        let manifest = sealed.and_then(|sealed| self.open(lease, &sealed)).map(Arc::new);
        self.cache().insert(lease, manifest.clone());
        Ok(manifest)
    }

    /// Stores a manifest and replaces an older one.
    ///
    /// # Errors
    /// [`RuntimeError`] when the engine cannot store it.
    pub async fn put(&self, lease: LeaseId, manifest: SaltedManifest) -> Result<(), RuntimeError> {
        let plain = [manifest.salt().as_slice(), manifest.canonical()].concat();
        self.runtime.store_manifest(lease, &self.vault.seal(lease, &plain)).await?;
        self.cache().insert(lease, Some(Arc::new(manifest)));
        self.stored.send_modify(|count| *count += 1);
        Ok(())
    }

    /// Returns when the lease has a manifest with another hash.
    pub async fn wait_until_replaced(&self, lease: LeaseId, hash: B256) {
        let is_other = |_: &u64| {
            self.cache().get(&lease).is_some_and(|known| known.as_ref().is_some_and(|now| now.hash() != hash))
        };
        // Cannot fail: `self` owns the sender.
        let _ = self.stored.subscribe().wait_for(is_other).await;
    }

    /// Removes a manifest from the cache, so that the engine is asked again.
    pub fn invalidate(&self, lease: LeaseId) {
        self.cache().remove(&lease);
    }

    fn open(&self, lease: LeaseId, sealed: &[u8]) -> Option<SaltedManifest> {
        let unreadable = |why: String| {
            tracing::warn!(%lease, why, "the stored manifest cannot be read; the tenant has to send it again");
        };
        let plain = self.vault.open(lease, sealed).map_err(|error| unreadable(error.to_string())).ok()?;
        let (salt, canonical) = plain.split_at_checked(SALT_BYTES)?;
        let manifest = SaltedManifest::decode(B256::from_slice(salt), Bytes::copy_from_slice(canonical));
        manifest.map_err(|error| unreadable(error.to_string())).ok()
    }
}
