//! Signatures in the EIP-712 domain of `FunctionBook`.

use alloy_primitives::{Address, B256, FixedBytes, keccak256};
use alloy_signer::SignerSync;
use alloy_signer::k256::ecdsa::SigningKey;

pub(crate) const SIGNATURE_BYTES: usize = 65;

/// An ECDSA signature as its parts r, s and v.
pub type Signature = FixedBytes<65>;

/// A chain and its `FunctionBook`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Domain(B256);

impl Domain {
    /// The domain of this contract on this chain. It has to equal that of `FunctionSignatures.digest`.
    #[must_use]
    pub fn new(chain_id: u64, book: Address) -> Self {
        let kind = "EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)";
        let name = keccak256("Ionosphere FunctionBook");
        Self(hash(&[keccak256(kind), name, keccak256("1"), word(chain_id), book.into_word()]))
    }

    /// What is signed for a struct of this type with these fields.
    #[must_use]
    pub fn digest(&self, kind: &str, fields: &[B256]) -> B256 {
        let of_struct = hash(&[&[keccak256(kind)], fields].concat());
        keccak256([&[0x19, 0x01], self.0.as_slice(), of_struct.as_slice()].concat())
    }
}

/// `keccak256(abi.encode(…))` of these words.
pub(crate) fn hash(words: &[B256]) -> B256 {
    // `Keccak256` would be compiled as part of this crate, and so be many times slower in tests.
    let mut bytes = Vec::with_capacity(words.len() * 32);
    for word in words {
        bytes.extend_from_slice(&word.0);
    }
    keccak256(bytes)
}

pub(crate) fn word(number: impl Into<u128>) -> B256 {
    B256::left_padding_from(&number.into().to_be_bytes())
}

/// Signs a digest with a key in memory, such as a `PrivateKeySigner`.
#[must_use]
pub fn sign(key: &impl SignerSync, digest: B256) -> Signature {
    key.sign_hash_sync(&digest).expect("a valid key signs every digest").as_bytes().into()
}

/// Recovers the signer of a digest. `None` also for those forms of a signature that the contracts refuse.
#[must_use]
pub fn recover(digest: B256, signature: &Signature) -> Option<Address> {
    let parsed = alloy_primitives::Signature::from_raw_array(&signature.0).ok()?;
    // A report with one signature that the contract refuses could not be delivered. So a node must not count such a
    // vote towards its quorum, although the signer could be recovered from it.
    let is_canonical = matches!(signature[64], 27 | 28) && parsed.normalize_s().is_none();
    if !is_canonical {
        return None;
    }
    parsed.recover_address_from_prehash(&digest).ok()
}

/// How a node signs and checks. Simulations of many rounds use a faster one than [`Ecdsa`].
pub trait Scheme: Send + Sync {
    /// Signs with the node's own key.
    fn sign(&self, digest: B256) -> Signature;
    /// Whether this key has signed.
    fn verify(&self, key: Address, digest: B256, signature: &Signature) -> bool;
    /// What only this node knows. Its salts follow from it, so a restart repeats them.
    fn secret(&self) -> B256;
}

/// The signatures that the contracts check.
pub struct Ecdsa(pub SigningKey);

impl Scheme for Ecdsa {
    fn sign(&self, digest: B256) -> Signature {
        let signed =
            self.0.sign_prehash_recoverable(digest.as_slice()).expect("a valid key signs every digest");
        alloy_primitives::Signature::from(signed).as_bytes().into()
    }

    fn verify(&self, key: Address, digest: B256, signature: &Signature) -> bool {
        recover(digest, signature) == Some(key)
    }

    fn secret(&self) -> B256 {
        let private_key = B256::from_slice(&self.0.to_bytes());
        hash(&[keccak256("ionosphere/functions/salts"), private_key])
    }
}
