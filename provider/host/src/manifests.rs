//! Stores the leases' manifests. The engine keeps them encrypted, so that they survive a restart. A provider
//! derives the key from its hot key, so that they survive the loss of its disk as well.
//!
//! The hot key is the key with which the daemon signs. After the owner has replaced it, the `Vault` (the cipher of the
//! manifests, not a vault of storage) also has the former keys. A manifest that a former key has sealed, that is
//! encrypted, is sealed anew with the newest key when it is first read.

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
    writes: tokio::sync::Mutex<()>,
}

impl ManifestStore {
    /// Stores manifests in `runtime`, encrypted with `vault`.
    #[must_use]
    pub fn new(runtime: Arc<dyn Runtime>, vault: Vault) -> Self {
        Self {
            runtime,
            vault,
            cache: Mutex::default(),
            stored: watch::Sender::new(0),
            writes: tokio::sync::Mutex::default(),
        }
    }

    /// The secret WireGuard key of a lease in private networks. `announced` is the public key that the lease's peers
    /// know. If it derives from a former hot key, the lease keeps that key pair, so that its peers still reach it.
    #[must_use]
    pub fn network_key(&self, lease: LeaseId, announced: Option<B256>) -> [u8; 32] {
        network_key(&self.vault, lease, announced)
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
        let _writing = self.lock_writes().await;
        let sealed = self.runtime.load_manifest(lease).await?;
        let sealed_anew = sealed.as_ref().and_then(|sealed| self.seal_anew(lease, sealed));
        if let Some(sealed) = &sealed_anew {
            // The former key still opens it at the next start, so a full disk need not stop the lease.
            match self.runtime.store_manifest(lease, sealed).await {
                Ok(()) => tracing::info!(%lease, "the manifest is sealed with the new hot key"),
                Err(error) => {
                    tracing::warn!(%lease, %error, "the manifest stays sealed with a former hot key")
                }
            }
        }
        let manifest = sealed_anew.or(sealed).and_then(|sealed| self.open(lease, &sealed)).map(Arc::new);
        // A manifest that was stored during this read is newer than its answer.
        Ok(self.cache().entry(lease).or_insert(manifest).clone())
    }

    /// The manifest of a lease, if it is known without asking the engine.
    #[must_use]
    pub fn cached(&self, lease: LeaseId) -> Option<Arc<SaltedManifest>> {
        self.cache().get(&lease).cloned().flatten()
    }

    /// Stores a manifest and replaces an older one.
    ///
    /// # Errors
    /// [`RuntimeError`] when the engine cannot store it.
    pub async fn put(&self, lease: LeaseId, manifest: SaltedManifest) -> Result<(), RuntimeError> {
        let _writing = self.lock_writes().await;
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

    /// Keeps a manifest that is sealed anew from overwriting one that the tenant sends at the same time. Without
    /// former keys that cannot happen, and leases need not wait for each other.
    async fn lock_writes(&self) -> Option<tokio::sync::MutexGuard<'_, ()>> {
        self.vault.former().next()?;
        Some(self.writes.lock().await)
    }

    /// Encrypts a manifest again with the newest key; `None` unless a former key has sealed it.
    fn seal_anew(&self, lease: LeaseId, sealed: &[u8]) -> Option<Vec<u8>> {
        let plain = self.vault.former().find_map(|former| former.open(lease, sealed).ok())?;
        Some(self.vault.seal(lease, &plain))
    }

    fn open(&self, lease: LeaseId, sealed: &[u8]) -> Option<SaltedManifest> {
        let unreadable = |why: String| {
            tracing::warn!(%lease, why, "the stored manifest cannot be read; it needs the key that has sealed it, or the tenant has to send it again");
        };
        let plain = self.vault.open(lease, sealed).map_err(|error| unreadable(error.to_string())).ok()?;
        let (salt, canonical) = plain.split_at_checked(SALT_BYTES)?;
        let manifest = SaltedManifest::decode(B256::from_slice(salt), Bytes::copy_from_slice(canonical));
        manifest.map_err(|error| unreadable(error.to_string())).ok()
    }
}

fn network_key(vault: &Vault, lease: LeaseId, announced: Option<B256>) -> [u8; 32] {
    let is_announced = |secret: &[u8; 32]| announced == Some(iono_wireguard::public_key(*secret).into());
    let former = vault.former().map(|former| former.network_key(lease)).find(is_announced);
    former.unwrap_or_else(|| vault.network_key(lease))
}

#[cfg(test)]
mod tests {
    use alloy::primitives::Address;
    use iono_primitives::ProviderId;
    use iono_runtime::Owner;

    use super::*;

    #[test]
    fn only_members_of_a_private_network_keep_a_key_of_the_old_hot_key() {
        let lease = LeaseId(7);
        let old =
            Vault::new(&[1; 32], Owner { chain_id: 1, registry: Address::ZERO, provider: ProviderId(1) });
        let old_key = old.network_key(lease);
        let new = old.replaced_by(&[2; 32]);
        assert_eq!(network_key(&new, lease, Some(iono_wireguard::public_key(old_key).into())), old_key);
        assert_ne!(network_key(&new, lease, None), old_key);
    }
}
