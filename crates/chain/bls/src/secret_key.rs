//! Secret keys: signatures and proofs of possession.

use std::fmt;

use alloy_primitives::B256;
use blst::min_sig::SecretKey as BlstSecret;
use rand::TryRng;
use rand::rngs::SysRng;
use zeroize::Zeroizing;

use crate::{BlsError, POSSESSION_DOMAIN, PublicKey, SIGNATURE_DOMAIN, Signature};

/// A secret key. It is erased from memory when dropped, and hidden in debug output.
#[derive(Clone)]
pub struct SecretKey(BlstSecret);

impl fmt::Debug for SecretKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SecretKey([hidden])")
    }
}

impl SecretKey {
    /// A new key from the system's randomness.
    ///
    /// # Panics
    /// When the system's random generator fails.
    #[must_use]
    pub fn generate() -> Self {
        let mut material = Zeroizing::new([0; 32]);
        SysRng.try_fill_bytes(material.as_mut_slice()).expect("the system gives randomness");
        Self::derive(&material)
    }

    /// Derives the key from 32 bytes of secret material (KeyGen of the BLS draft). Deterministic.
    #[must_use]
    pub fn derive(material: &[u8; 32]) -> Self {
        Self(BlstSecret::key_gen(material, &[]).expect("32 bytes of material are enough"))
    }

    /// Reads a stored key.
    ///
    /// # Errors
    /// [`BlsError::Secret`] when it is zero or not below the group's order.
    pub fn from_bytes(bytes: &[u8; 32]) -> Result<Self, BlsError> {
        BlstSecret::from_bytes(bytes).map(Self).map_err(|_| BlsError::Secret)
    }

    /// The key's bytes, for the keystore.
    #[must_use]
    pub fn to_bytes(&self) -> Zeroizing<[u8; 32]> {
        Zeroizing::new(self.0.to_bytes())
    }

    /// The public key that belongs to this secret key.
    #[must_use]
    pub fn public_key(&self) -> PublicKey {
        PublicKey(self.0.sk_to_pk())
    }

    /// Signs a message.
    #[must_use]
    pub fn sign(&self, message: &[u8]) -> Signature {
        Signature(self.0.sign(message, SIGNATURE_DOMAIN, &[]))
    }

    /// Makes a proof of possession: a signature of the registry's EIP-712 digest of operator, registry, chain and
    /// key. It has a domain of its own, so that no signature of a message is a valid proof.
    #[must_use]
    pub fn prove_possession(&self, digest: &B256) -> Signature {
        Signature(self.0.sign(digest.as_slice(), POSSESSION_DOMAIN, &[]))
    }
}
