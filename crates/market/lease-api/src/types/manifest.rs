//! Manifests in requests and responses: the canonical bytes are the body, and the salt is in a header. The bytes
//! are never encoded again, so that both sides compute the same hash.

use alloy_primitives::B256;
use bytes::Bytes;
use iono_manifest::{DecodeError, LeaseManifest, Salt};
use serde::{Deserialize, Serialize};

/// The header that carries the salt, 0x and 64 hex digits.
pub const SALT_HEADER: &str = "ionosphere-salt";

/// A manifest with its salt. The salt keeps the hash on chain from revealing the manifest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SaltedManifest {
    salt: Salt,
    canonical: Bytes,
    manifest: LeaseManifest,
}

impl SaltedManifest {
    /// Encodes a manifest.
    #[must_use]
    pub fn new(salt: Salt, manifest: LeaseManifest) -> Self {
        Self { salt, canonical: manifest.canonical().into(), manifest }
    }

    /// Decodes untrusted bytes, which must be canonical.
    ///
    /// # Errors
    /// [`DecodeError`] names the rule that the bytes violate.
    pub fn decode(salt: Salt, canonical: Bytes) -> Result<Self, DecodeError> {
        let manifest = LeaseManifest::decode(&canonical)?;
        Ok(Self { salt, canonical, manifest })
    }

    /// The hash that must be on chain.
    #[must_use]
    pub fn hash(&self) -> B256 {
        iono_manifest::hash(&self.salt, &self.canonical)
    }

    /// The salt that is hashed with the manifest.
    #[must_use]
    pub fn salt(&self) -> Salt {
        self.salt
    }

    /// The canonical bytes.
    #[must_use]
    pub fn canonical(&self) -> &Bytes {
        &self.canonical
    }

    /// The manifest itself.
    #[must_use]
    pub fn manifest(&self) -> &LeaseManifest {
        &self.manifest
    }
}

/// The provider has stored the manifest and starts what it asks for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ManifestReceipt {
    /// keccak256(salt ‖ canonical manifest), as on chain.
    #[cfg_attr(test, schemars(with = "String", extend("example" = "0x00…")))]
    pub hash: B256,
    /// `false` when the provider already had the same manifest.
    pub changed: bool,
}
