//! Keys of vaults, holders and indexers. Each has one Ed25519 key for its signatures and for TLS.

use std::fmt;
use std::str::FromStr;

use alloy::primitives::{Address, B256, B512, Bytes};
use alloy::signers::local::PrivateKeySigner;
use aws_lc_rs::aead::{AES_256_GCM_SIV, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::hkdf::{HKDF_SHA256, Salt};
use aws_lc_rs::signature::{ED25519, Ed25519KeyPair, KeyPair as _, UnparsedPublicKey};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::error::FormatError;

/// Identifies a vault, a holder or an indexer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PublicKey(pub B256);

impl PublicKey {
    pub(crate) fn verify(&self, hash: &B256, signature: &B512) -> Result<(), FormatError> {
        UnparsedPublicKey::new(&ED25519, self.0)
            .verify(&hash[..], &signature[..])
            .map_err(|_| FormatError::Signature)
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
    /// The key of a daemon, which follows from its gas key. So there is no second file to lose.
    #[must_use]
    pub fn of_daemon(gas_key: &PrivateKeySigner) -> Self {
        Self::from_seed(derive(gas_key, &B256::ZERO, &[b"ionosphere storage daemon 1"]))
    }

    /// A key that is used once.
    #[must_use]
    pub fn random() -> Self {
        Self::from_seed(Zeroizing::new(rand::random()))
    }

    /// The key of a pass of the VPN, which follows from the key that signs its vouchers.
    #[must_use]
    pub fn of_pass(signer: &PrivateKeySigner) -> Self {
        Self::from_seed(derive(signer, &B256::ZERO, &[b"ionosphere vpn pass 1"]))
    }

    /// What others know it by.
    #[must_use]
    pub fn public(&self) -> PublicKey {
        PublicKey(B256::from_slice(self.pair.public_key().as_ref()))
    }

    /// The secret, for TLS.
    #[must_use]
    pub fn seed(&self) -> &[u8; 32] {
        &self.seed
    }

    pub(crate) fn sign(&self, hash: &B256) -> B512 {
        B512::from_slice(self.pair.sign(&hash[..]).as_ref())
    }

    fn from_seed(seed: Zeroizing<[u8; 32]>) -> Self {
        Self { pair: Ed25519KeyPair::from_seed_unchecked(&seed[..]).expect("any 32 bytes are a seed"), seed }
    }
}

/// All secrets of a vault. They follow from the wallet's key, so that it alone restores the vault.
pub struct VaultKeys {
    /// Signs commits, and opens connections.
    pub signing: SigningKey,
    journal: LessSafeKey,
}

impl VaultKeys {
    /// The keys for a fund with this id and salt, in the `UsageBook` at `book`.
    #[must_use]
    pub fn derive(
        wallet: &PrivateKeySigner,
        (chain_id, book): (u64, Address),
        fund: B256,
        salt: B256,
    ) -> Self {
        let chain = chain_id.to_be_bytes();
        let secret = |purpose: &[u8]| derive(wallet, &salt, &[purpose, &chain, &book[..], &fund[..]]);
        // Nonces are random, and a vault can have billions of commits: a repeated one must do no harm.
        let journal = UnboundKey::new(&AES_256_GCM_SIV, &secret(b"ionosphere vault journal 1")[..]);
        Self {
            signing: SigningKey::from_seed(secret(b"ionosphere vault signing 1")),
            journal: LessSafeKey::new(journal.expect("the key has 32 bytes")),
        }
    }

    /// Encrypts a record that has names or keys of objects.
    #[must_use]
    pub fn seal(&self, mut plain: Vec<u8>) -> Bytes {
        let nonce: [u8; NONCE_LEN] = rand::random();
        let sealed = self.journal.seal_in_place_append_tag(Nonce::from(&nonce), Aad::empty(), &mut plain);
        sealed.expect("a commit is far below the cipher's limit");
        plain.extend(nonce);
        plain.into()
    }

    /// Decrypts what [`VaultKeys::seal`] wrote.
    pub fn open(&self, sealed: &[u8]) -> Result<Vec<u8>, FormatError> {
        let unreadable = FormatError::Invalid("a record cannot be decrypted");
        let (sealed, nonce) = sealed.split_last_chunk::<NONCE_LEN>().ok_or(unreadable.clone())?;
        let mut buffer = sealed.to_vec();
        let plain = self.journal.open_in_place(Nonce::from(nonce), Aad::empty(), &mut buffer);
        Ok(plain.map_err(|_| unreadable)?.to_vec())
    }
}

fn derive(key: &PrivateKeySigner, salt: &B256, info: &[&[u8]]) -> Zeroizing<[u8; 32]> {
    let (input, mut output) = (Zeroizing::new(key.to_bytes().0), Zeroizing::new([0; 32]));
    let extracted = Salt::new(HKDF_SHA256, &salt[..]).extract(&input[..]);
    extracted.expand(info, HKDF_SHA256).and_then(|key| key.fill(&mut output[..])).expect("it is one block");
    output
}

/// Where a holder or an indexer listens, and its key; written `KEY@HOST:PORT`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Endpoint {
    /// The only key that a client accepts there.
    pub key: PublicKey,
    address: String,
}

impl Endpoint {
    /// `HOST:PORT`.
    #[must_use]
    pub fn address(&self) -> &str {
        &self.address
    }
}

impl FromStr for Endpoint {
    type Err = FormatError;

    fn from_str(text: &str) -> Result<Self, FormatError> {
        let is_host = |host: &str| {
            (1..=253).contains(&host.len())
                && host.bytes().all(|c| c.is_ascii_alphanumeric() || b".-_:[]".contains(&c))
        };
        let read = || {
            let (key, address) = text.trim().split_once('@')?;
            let (host, port) = address.rsplit_once(':')?;
            let address = format!("{host}:{}", port.parse::<u16>().ok()?);
            is_host(host).then_some(Self { key: PublicKey(key.parse().ok()?), address })
        };
        read().ok_or(FormatError::Invalid(
            "an endpoint is written KEY@HOST:PORT, with a key of 64 hexadecimal digits",
        ))
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}@{}", self.key.0, self.address)
    }
}

impl TryFrom<String> for Endpoint {
    type Error = FormatError;

    fn try_from(text: String) -> Result<Self, FormatError> {
        text.parse()
    }
}

impl From<Endpoint> for String {
    fn from(endpoint: Endpoint) -> Self {
        endpoint.to_string()
    }
}
