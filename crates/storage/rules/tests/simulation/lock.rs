//! What a lock has promised, and the checks that it keeps that promise. They go by the journal and the holders' files.

use std::collections::BTreeMap;

use alloy_primitives::B256;
use iono_primitives::ProviderId;
use iono_time::Timestamp;
use iono_vault::Piece;

use crate::checks::{STATED_RETENTION, Tenures, slice_is_whole};
use crate::journal::Journal;
use crate::world::{World, restores};

/// A lock that most holders have taken.
pub(crate) struct Lock {
    locked_at: Timestamp,
    /// The pieces that each holder had at the lock or after the last calm, unless it has lost data since. A freed slice
    /// is not repaired before a lock, so it may have had few copies then.
    files: BTreeMap<ProviderId, Vec<B256>>,
}

impl Lock {
    pub(crate) fn begin(world: &World, locked_at: Timestamp) -> Self {
        Self { locked_at, files: files_of_holders(world) }
    }

    pub(crate) fn note_loss(&mut self, provider: ProviderId) {
        self.files.remove(&provider);
    }

    /// After a calm, each slice that was freed in the week before the lock, or later, is readable and has all copies.
    pub(crate) fn check_pinned(&mut self, world: &mut World, journal: &Journal) {
        for commit in journal.commits() {
            let Some(slice) = &commit.freed else { continue };
            if commit.signed_at + STATED_RETENTION <= self.locked_at {
                continue;
            }
            let was_kept = |piece: &Piece| self.files.values().any(|roots| roots.contains(&piece.root));
            let kept: Vec<Piece> = slice.pieces().iter().copied().filter(was_kept).collect();
            if restores(slice, &kept) {
                slice_is_whole(world, slice, "a pinned slice");
                world.note("pinned slices read", slice.piece.root);
            } else {
                world.note("freed slices that lost disks took before a repair", slice.piece.root);
            }
        }
        self.files = files_of_holders(world);
    }
}

fn files_of_holders(world: &World) -> BTreeMap<ProviderId, Vec<B256>> {
    let mut files = BTreeMap::new();
    for provider in world.view().providers() {
        if let Some(holder) = world.holders.get(&provider) {
            files.insert(provider, holder.files.keys().copied().collect());
        }
    }
    files
}

/// More than a week after a lock has ended, no holder keeps or bills a freed slice. One that asks for more than it is paid
/// keeps its files to prove that debt.
pub(crate) fn check_freed_are_gone(world: &mut World, journal: &Journal, tenures: &Tenures) {
    let mut providers = world.view().providers();
    providers.retain(|provider| !tenures.has_changed_price(*provider));
    for slice in journal.commits().iter().filter_map(|commit| commit.freed.as_ref()) {
        for provider in &providers {
            let is_gone = world.holders[provider].held(slice.pieces()).is_empty();
            assert!(is_gone, "{}: holder {provider} still has {:#}", world.moment(), slice.piece.root);
        }
    }
    world.note("deletions after a lock", ());
}
