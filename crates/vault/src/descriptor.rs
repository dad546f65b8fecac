//! What the owner of a fund states about its vault. Holders and indexers learn the vault's key from it.

use alloy::primitives::{Address, B256, Bytes, Signature};
use alloy::signers::SignerSync as _;
use alloy::signers::local::PrivateKeySigner;
use alloy::sol_types::{SolStruct as _, eip712_domain};
use serde::{Deserialize, Serialize};

use crate::keys::{Endpoint, PublicKey};
use crate::message::FormatError;
use crate::rent::Price;

alloy::sol! {
    struct Vault {
        bytes32 fund;
        uint64 revision;
        bytes32 key;
        string indexer;
        uint8 replicas;
        uint64 maxPrice;
    }
}

/// A vault's settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Descriptor {
    /// The id of its fund.
    pub vault: B256,
    /// A higher one replaces a lower one.
    pub revision: u64,
    /// Signs its commits.
    pub key: PublicKey,
    /// May read and copy its pieces.
    pub indexer: Endpoint,
    /// Holders of each slice and of each commit.
    pub replicas: u8,
    /// No holder with a higher price is chosen.
    pub max_price: Price,
}

impl Descriptor {
    /// What `replicas` may be.
    pub const REPLICAS: std::ops::RangeInclusive<u8> = 3..=7;

    /// Signs by EIP-712 for the `UsageBook` at `book`.
    pub fn sign(
        self,
        owner: &PrivateKeySigner,
        book: (u64, Address),
    ) -> Result<SignedDescriptor, FormatError> {
        let signature = owner.sign_hash_sync(&self.hash(book)).map_err(|_| FormatError::Signature)?;
        Ok(SignedDescriptor { descriptor: self, signature: signature.as_bytes().into() })
    }

    /// Holders to keep: the replicas, and two more, so that writing goes on while two fail. With at most
    /// 2 × replicas − 1 of them, no two commits with the same number can both be acknowledged.
    #[must_use]
    pub fn wanted_holders(&self) -> usize {
        usize::from(self.replicas) + 2
    }

    /// Of this many holders, how many have to answer so that one of them has the last acknowledged commit.
    #[must_use]
    pub fn read_quorum(&self, holders: usize) -> usize {
        (holders + 1).saturating_sub(self.replicas.into()).max(1).min(holders)
    }

    fn hash(&self, (chain_id, book): (u64, Address)) -> B256 {
        let domain = eip712_domain! { name: "Ionosphere Vault", version: "1", chain_id: chain_id, verifying_contract: book, };
        let Self { vault, revision, key, indexer, replicas, max_price } = self.clone();
        Vault { fund: vault, revision, key: key.0, indexer: indexer.into(), replicas, maxPrice: max_price.0 }
            .eip712_signing_hash(&domain)
    }
}

/// A descriptor with the signature of the fund's owner.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedDescriptor {
    /// Not to be trusted before [`SignedDescriptor::verify`].
    pub descriptor: Descriptor,
    signature: Bytes,
}

impl SignedDescriptor {
    /// Checks that the owner of this fund signed it.
    pub fn verify(&self, vault: B256, owner: Address, book: (u64, Address)) -> Result<(), FormatError> {
        let signature = Signature::from_raw(&self.signature).map_err(|_| FormatError::Signature)?;
        let signer = signature.recover_address_from_prehash(&self.descriptor.hash(book)).ok();
        if signer != Some(owner) || self.descriptor.vault != vault {
            Err(FormatError::Signature)
        } else if !Descriptor::REPLICAS.contains(&self.descriptor.replicas) {
            Err(FormatError::Invalid("a vault has 3 to 7 replicas"))
        } else {
            Ok(())
        }
    }
}
