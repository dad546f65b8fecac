//! Each party has one Ed25519 key, which it uses for its signatures and for TLS.

use alloy_primitives::{B256, B512};
use alloy_signer_local::PrivateKeySigner;
use aws_lc_rs::hkdf::{HKDF_SHA256, Salt};
use aws_lc_rs::signature::{ED25519, Ed25519KeyPair, KeyPair as _, UnparsedPublicKey};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::error::FormatError;

/// Identifies a vault, a holder, an indexer, an exit or a pass.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PublicKey(pub B256);

impl PublicKey {
    /// Checks that the owner of this key signed the hash.
    pub fn verify(&self, hash: &B256, signature: &B512) -> Result<(), FormatError> {
        let key = UnparsedPublicKey::new(&ED25519, self.0);
        key.verify(&hash[..], &signature[..]).map_err(|_| FormatError::Signature)
    }
}

/// The secret of a [`PublicKey`].
pub struct SigningKey {
    seed: Zeroizing<[u8; 32]>,
    pair: Ed25519KeyPair,
}

impl Clone for SigningKey {
    fn clone(&self) -> Self {
        Self::from_seed(self.seed.clone())
    }
}

impl SigningKey {
    /// Derives the key of a daemon from its gas key, so that there is no second file to lose.
    #[must_use]
    pub fn of_daemon(gas_key: &PrivateKeySigner) -> Self {
        Self::from_seed(derive_secret(gas_key, &B256::ZERO, &[b"ionosphere storage daemon 1"]))
    }

    /// Derives the key of a pass of the VPN from the key that signs its vouchers.
    #[must_use]
    pub fn of_pass(signer: &PrivateKeySigner) -> Self {
        Self::from_seed(derive_secret(signer, &B256::ZERO, &[b"ionosphere vpn pass 1"]))
    }

    /// Makes a new key, for a client that nobody has to recognise later.
    #[must_use]
    pub fn random() -> Self {
        Self::from_seed(Zeroizing::new(rand::random()))
    }

    /// Makes the key that belongs to a secret of 32 bytes.
    #[must_use]
    pub fn from_seed(seed: Zeroizing<[u8; 32]>) -> Self {
        let pair = Ed25519KeyPair::from_seed_unchecked(&seed[..]).expect("any 32 bytes are a seed");
        Self { seed, pair }
    }

    /// Returns the key by which others know the owner.
    #[must_use]
    pub fn public(&self) -> PublicKey {
        PublicKey(B256::from_slice(self.pair.public_key().as_ref()))
    }

    /// Returns the secret, from which TLS makes its certificate.
    #[must_use]
    pub fn seed(&self) -> &[u8; 32] {
        &self.seed
    }

    /// Signs a hash. The hash must cover the kind of the message, or the signature is valid for other kinds too.
    #[must_use]
    pub fn sign(&self, hash: &B256) -> B512 {
        B512::from_slice(self.pair.sign(&hash[..]).as_ref())
    }
}

/// Derives a secret from an account's key with HKDF-SHA256. Each `salt` and `info` gives an independent secret.
#[must_use]
pub fn derive_secret(account: &PrivateKeySigner, salt: &B256, info: &[&[u8]]) -> Zeroizing<[u8; 32]> {
    let account_key = Zeroizing::new(account.to_bytes().0);
    let extracted = Salt::new(HKDF_SHA256, &salt[..]).extract(&account_key[..]);
    let expanded = extracted.expand(info, HKDF_SHA256).expect("one block is within HKDF's limit");
    let mut secret = Zeroizing::new([0; 32]);
    expanded.fill(&mut secret[..]).expect("a block of SHA-256 has 32 bytes");
    secret
}
