//! Decides what the holders' signatures prove about a commit. The indexer only passes them on, and is not trusted.

use std::collections::BTreeMap;

use alloy::primitives::B256;
use iono_vault::{Custody, Piece, PublicKey, Signed, Slice};

/// No more signatures than these are checked, however many an indexer sends.
const MAX_ACKNOWLEDGEMENTS: usize = 64;

/// The holders that have synced a commit, each with the commit's pieces that it has.
pub(super) struct Custodies {
    pieces_by_provider: BTreeMap<u32, Vec<Piece>>,
}

impl Custodies {
    /// Keeps the statements that present holders have signed for this commit. `key_of` gives a present holder's key.
    pub(super) fn verify(
        acknowledgements: Vec<(u32, Signed<Custody>)>,
        vault: B256,
        commit_hash: B256,
        key_of: impl Fn(u32) -> Option<PublicKey>,
    ) -> Self {
        let mut pieces_by_provider = BTreeMap::new();
        let mut counted_keys = Vec::new();
        for (provider, signed) in acknowledgements.into_iter().take(MAX_ACKNOWLEDGEMENTS) {
            let Some(key) = key_of(provider) else { continue };
            // Two providers that name the same holder keep only one copy.
            if counted_keys.contains(&key) {
                continue;
            }
            let Ok(custody) = signed.verify(&key) else { continue };
            if custody.vault == vault && custody.head.is_some_and(|head| head.hash == commit_hash) {
                counted_keys.push(key);
                pieces_by_provider.insert(provider, custody.pieces);
            }
        }
        Self { pieces_by_provider }
    }

    pub(super) fn holder_count(&self) -> usize {
        self.pieces_by_provider.len()
    }

    /// How many copies each of the slice's pieces lacks. A shard needs only one.
    pub(super) fn missing_copies(&self, slice: &Slice, replicas: u8) -> Vec<usize> {
        let wanted = if slice.shards.is_empty() { usize::from(replicas) } else { 1 };
        let copies = |piece| self.pieces_by_provider.values().filter(|held| held.contains(piece)).count();
        slice.pieces().iter().map(|piece| wanted.saturating_sub(copies(piece))).collect()
    }

    /// The providers that have the commit and no piece of the slice, and so may take one.
    pub(super) fn providers_without(&self, slice: &Slice) -> Vec<u32> {
        let has_piece = |held: &[Piece]| slice.pieces().iter().any(|piece| held.contains(piece));
        let without = self.pieces_by_provider.iter().filter(|(_, held)| !has_piece(held));
        without.map(|(provider, _)| *provider).collect()
    }
}

#[cfg(test)]
mod tests;
