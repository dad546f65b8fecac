//! The journal is a chain of commits. Holders and indexers can read which slices a commit adds and frees, and no more.

use alloy::primitives::{B256, Bytes};
use serde::{Deserialize, Serialize};

use crate::change::Change;
use crate::error::FormatError;
use crate::keys::{Endpoint, PublicKey, VaultKeys};
use crate::message::{Message, Signed, decode, encode};
use crate::piece::Piece;
use crate::slice::{MAX_REPLICAS, Slice};

/// The last commit of a journal; the default is that of an empty one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Head {
    /// Commits count from 1.
    pub number: u64,
    /// Of the commit.
    pub hash: B256,
}

/// One step of a journal, signed by the vault.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Commit {
    /// What it continues.
    pub previous: Head,
    /// New slices.
    pub added: Vec<Slice>,
    /// Slices that no object uses any more.
    pub freed: Vec<B256>,
    changes: Bytes,
}

impl Message for Commit {
    const CONTEXT: &str = "ionosphere vault commit 1";
}

impl Commit {
    /// Of a signed commit.
    pub const MAX_BYTES: usize = 4 << 20;

    /// Encrypts the changes, and signs all.
    #[must_use]
    pub fn sign(
        keys: &VaultKeys,
        previous: Head,
        (added, freed): (Vec<Slice>, Vec<B256>),
        changes: &[Change],
    ) -> Signed<Self> {
        Signed::new(&Self { previous, added, freed, changes: keys.seal(encode(&changes)) }, &keys.signing)
    }

    /// Decrypts the changes.
    pub fn changes(&self, keys: &VaultKeys) -> Result<Vec<Change>, FormatError> {
        decode(&keys.open(&self.changes)?)
    }
}

impl Signed<Commit> {
    /// The commit, and the head after it, if the vault signed it and it keeps the limits.
    pub fn check(&self, vault: &PublicKey) -> Result<(Commit, Head), FormatError> {
        let commit = self.verify(vault)?;
        if self.size() > Commit::MAX_BYTES
            || commit.previous.number >= 1 << 62
            || !commit.added.iter().all(Slice::is_valid)
        {
            return Err(FormatError::Invalid("a commit or one of its slices is too large"));
        }
        let head = Head { number: commit.previous.number + 1, hash: self.hash() };
        Ok((commit, head))
    }
}

/// Lets holders store a piece, and pass it on in this order. The vault or its indexer signs it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    /// Whose piece it is.
    pub vault: B256,
    /// What is stored.
    pub piece: Piece,
    /// The pipeline.
    pub holders: Vec<Endpoint>,
    /// Unix seconds. Holders refuse an old grant, so that none of them can send the piece again later.
    pub signed_at: u64,
}

impl Grant {
    /// Of a pipeline.
    pub const MAX_HOLDERS: usize = MAX_REPLICAS;
}

impl Message for Grant {
    const CONTEXT: &str = "ionosphere vault grant 1";
}

/// A holder's statement of what it has synced to its disk.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Custody {
    /// For whom.
    pub vault: B256,
    /// It has the journal up to here. `None` in the answer to an upload.
    pub head: Option<Head>,
    /// The uploaded piece, or those of that commit that it has.
    pub pieces: Vec<Piece>,
}

impl Message for Custody {
    const CONTEXT: &str = "ionosphere vault custody 1";
}
