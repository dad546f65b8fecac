//! What the owner of a fund states about its vault. Holders and indexers learn the vault's key from it.
//!
//! A `book` is the chain's id and the address of `UsageBook`. Each signature covers both, so it is valid in one market
//! only.

use alloy_primitives::{Address, B256, Bytes, Signature};
use alloy_signer::SignerSync as _;
use alloy_signer_local::PrivateKeySigner;
use alloy_sol_types::{Eip712Domain, SolStruct as _, eip712_domain};
use iono_records::{Endpoint, FormatError, Prices, PublicKey};
use serde::{Deserialize, Serialize};

use crate::slice::SHARDS;

alloy_sol_types::sol! {
    struct Vault {
        bytes32 fund;
        uint64 revision;
        bytes32 key;
        string indexer;
        address manager;
        string standby;
        address standbyManager;
        uint8 replicas;
        bool coded;
        uint64 maxStoragePrice;
        uint64 maxTrafficPrice;
    }
}

/// An indexer, and the account with which it manages funds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manager {
    /// Where the indexer is.
    pub endpoint: Endpoint,
    /// The indexer's account.
    pub account: Address,
}

/// A vault's settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Descriptor {
    /// The id of the vault's fund.
    pub vault: B256,
    /// A descriptor with a higher revision replaces one with a lower.
    pub revision: u64,
    /// The key that signs the vault's commits.
    pub key: PublicKey,
    /// The indexer, which may read and copy the vault's pieces.
    pub indexer: Manager,
    /// The indexer that replaces the present one when `UsageBook` lets it.
    pub standby: Option<Manager>,
    /// The number of holders of each slice that is not coded.
    pub replicas: u8,
    /// Whether large slices are erasure-coded into ten shards.
    pub is_coded: bool,
    /// The highest prices that the owner pays. No holder with a higher price is kept.
    pub ceiling: Prices,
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

    /// The indexer that works for the vault while the fund has this manager.
    #[must_use]
    pub fn active(&self, manager: Address) -> &Endpoint {
        match &self.standby {
            Some(standby) if standby.account == manager => &standby.endpoint,
            _ => &self.indexer.endpoint,
        }
    }

    /// The keys of the vault, the indexer and the standby.
    #[must_use]
    pub fn keys(&self) -> Vec<PublicKey> {
        let mut keys = vec![self.key, self.indexer.endpoint.key];
        keys.extend(self.standby.as_ref().map(|standby| standby.endpoint.key));
        keys
    }

    /// Whether this descriptor may replace `old`: a vault keeps its key and its redundancy.
    #[must_use]
    pub fn continues(&self, old: &Self) -> bool {
        self.key == old.key && self.replicas == old.replicas && self.is_coded == old.is_coded
    }

    /// The number of holders that a write needs.
    #[must_use]
    pub fn needed_holders(&self) -> usize {
        if self.is_coded { SHARDS } else { self.replicas.into() }
    }

    /// The number of holders to keep: two spare ones, or one beside ten shards, so that writing goes on while they fail.
    #[must_use]
    pub fn wanted_holders(&self) -> usize {
        self.needed_holders() + if self.is_coded { 1 } else { 2 }
    }

    /// The fewest holders that have to sync a commit: a majority of the wanted holders, and at least `replicas`. While
    /// the vault has further holders that stand in for failing ones, a commit can need more.
    #[must_use]
    pub fn write_quorum(&self) -> usize {
        let majority = self.wanted_holders() / 2 + 1;
        majority.max(self.replicas.into())
    }

    /// Of this many holders, how many have to answer so that one of them has the last acknowledged commit.
    #[must_use]
    pub fn read_quorum(&self, holders: usize) -> usize {
        (holders + 1).saturating_sub(self.write_quorum()).max(1)
    }

    fn hash(&self, book: (u64, Address)) -> B256 {
        let Self { vault, revision, key, indexer, standby, replicas, is_coded, ceiling } = self.clone();
        let standby_manager = standby.as_ref().map(|standby| standby.account).unwrap_or_default();
        let standby = standby.map(|standby| standby.endpoint.into()).unwrap_or_default();
        Vault {
            fund: vault,
            revision,
            key: key.0,
            indexer: indexer.endpoint.into(),
            manager: indexer.account,
            standby,
            standbyManager: standby_manager,
            replicas,
            coded: is_coded,
            maxStoragePrice: ceiling.storage.0,
            maxTrafficPrice: ceiling.traffic.0,
        }
        .eip712_signing_hash(&domain(book))
    }
}

/// A descriptor with the signature of the fund's owner.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedDescriptor {
    /// The descriptor, which is not to be trusted before [`SignedDescriptor::verify`].
    pub descriptor: Descriptor,
    signature: Bytes,
}

impl SignedDescriptor {
    /// Checks that the owner of this fund signed it.
    pub fn verify(&self, vault: B256, owner: Address, book: (u64, Address)) -> Result<(), FormatError> {
        if self.signer(book)? != owner || self.descriptor.vault != vault {
            Err(FormatError::Signature)
        } else if !Descriptor::REPLICAS.contains(&self.descriptor.replicas) {
            Err(FormatError::Invalid("a vault has 3 to 7 replicas"))
        } else {
            Ok(())
        }
    }

    pub(crate) fn signer(&self, book: (u64, Address)) -> Result<Address, FormatError> {
        recover_signer(&self.signature, self.descriptor.hash(book))
    }
}

/// The EIP-712 domain of all that an owner signs about its vaults.
pub(crate) fn domain((chain_id, book): (u64, Address)) -> Eip712Domain {
    eip712_domain! { name: "Ionosphere Vault", version: "1", chain_id: chain_id, verifying_contract: book, }
}

pub(crate) fn recover_signer(signature: &[u8], hash: B256) -> Result<Address, FormatError> {
    let signature = Signature::from_raw(signature).map_err(|_| FormatError::Signature)?;
    signature.recover_address_from_prehash(&hash).map_err(|_| FormatError::Signature)
}
