//! Decides whether the pieces of a commit are in *custody*, which means that enough holders have confirmed them.
//!
//! That is asked twice. First, the client sends a commit, and the indexer takes it, only when holders have promised to
//! keep all its pieces. A commit that exists can take effect at any later time, so its pieces must not expire. Second,
//! the client reports the write as done only when it has the holders' signatures, since it does not trust the indexer.

use std::collections::{BTreeMap, HashSet};

use alloy_primitives::B256;
use iono_primitives::ProviderId;
use iono_storage_messages::{Acknowledgements, PiecesByProvider};
use iono_vault::{Piece, PublicKey, Slice};

/// Largest number of signatures that are checked for one commit, however many an indexer sends.
const MAX_ACKNOWLEDGEMENTS: usize = 64;

/// What holders have confirmed of one commit.
#[derive(Debug, Default)]
pub struct Custodies {
    /// The holders that have answered, each with the commit's pieces that it has.
    pub pieces_by_provider: BTreeMap<ProviderId, HashSet<Piece>>,
}

impl From<PiecesByProvider> for Custodies {
    fn from(message: PiecesByProvider) -> Self {
        let entries = message.into_iter().map(|(provider, pieces)| (ProviderId(provider), pieces));
        Self { pieces_by_provider: entries.collect() }
    }
}

impl From<Custodies> for PiecesByProvider {
    fn from(custodies: Custodies) -> Self {
        custodies.pieces_by_provider.into_iter().map(|(provider, pieces)| (provider.0, pieces)).collect()
    }
}

impl Custodies {
    /// Keeps the statements that present holders have signed for this commit. `key_of` gives a present holder's key.
    pub fn verify(
        acknowledgements: Acknowledgements,
        vault: B256,
        commit_hash: B256,
        key_of: impl Fn(ProviderId) -> Option<PublicKey>,
    ) -> Self {
        let mut custodies = Self::default();
        let mut counted_keys = Vec::new();
        for (provider, signed) in acknowledgements.into_iter().take(MAX_ACKNOWLEDGEMENTS) {
            let provider = ProviderId(provider);
            let Some(key) = key_of(provider) else { continue };
            // Two providers that name the same holder keep only one copy.
            if counted_keys.contains(&key) {
                continue;
            }
            let Ok(custody) = signed.verify(&key) else { continue };
            if custody.vault == vault && custody.head.is_some_and(|head| head.hash == commit_hash) {
                counted_keys.push(key);
                custodies.add(provider, custody.pieces);
            }
        }
        custodies
    }

    /// The pieces that each holder took, according to the slices.
    pub fn of_uploads(slices: &[Slice]) -> Self {
        let mut uploads = Self::default();
        for slice in slices {
            for (number, piece) in slice.pieces().iter().enumerate() {
                for provider in slice.providers_of(number) {
                    uploads.add(provider, [*piece]);
                }
            }
        }
        uploads
    }

    /// The pieces of these slices that a holder has confirmed.
    pub fn pieces_at(&self, provider: ProviderId, slices: &[Slice]) -> Vec<Piece> {
        slices.iter().flat_map(Slice::pieces).copied().filter(|piece| self.has(provider, piece)).collect()
    }

    /// Notes that a holder has confirmed these pieces.
    pub fn add(&mut self, provider: ProviderId, pieces: impl IntoIterator<Item = Piece>) {
        self.pieces_by_provider.entry(provider).or_default().extend(pieces);
    }

    /// Whether a holder has confirmed a piece.
    pub fn has(&self, provider: ProviderId, piece: &Piece) -> bool {
        self.pieces_by_provider.get(&provider).is_some_and(|held| held.contains(piece))
    }

    /// The pieces of these slices that have too few copies. The indexer takes a commit only if there is none.
    pub fn lacking_pieces(&self, slices: &[Slice], replicas: u8) -> Vec<Piece> {
        let mut lacking = Vec::new();
        for slice in slices {
            let counted = slice.pieces().iter().zip(self.missing_copies(slice, replicas));
            lacking.extend(counted.filter(|(_, missing)| *missing > 0).map(|(piece, _)| *piece));
        }
        lacking
    }

    /// The number of holders that have answered.
    pub fn holder_count(&self) -> usize {
        self.pieces_by_provider.len()
    }

    /// How many copies each of the slice's pieces lacks. A shard needs only one.
    pub fn missing_copies(&self, slice: &Slice, replicas: u8) -> Vec<usize> {
        let wanted = if slice.shards.is_empty() { usize::from(replicas) } else { 1 };
        let copies =
            |piece: &Piece| self.pieces_by_provider.values().filter(|held| held.contains(piece)).count();
        slice.pieces().iter().map(|piece| wanted.saturating_sub(copies(piece))).collect()
    }

    /// The providers that have answered and have no piece of the slice, and so may take one.
    pub fn providers_without(&self, slice: &Slice) -> Vec<ProviderId> {
        let has_piece = |provider: ProviderId| slice.pieces().iter().any(|piece| self.has(provider, piece));
        self.pieces_by_provider.keys().copied().filter(|provider| !has_piece(*provider)).collect()
    }
}

#[cfg(test)]
mod tests;
