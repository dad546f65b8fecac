//! Has the index follow a lock, as in `pins.rs` and `index/pins.rs` of `operator/indexer`.

use std::collections::BTreeSet;
use std::collections::btree_map::Entry;
use std::rc::Rc;

use alloy_primitives::B256;
use iono_primitives::ProviderId;
use iono_storage_rules::pins::{has_been_locked, pieces_to_restore};
use iono_vault::{RETENTION, Slice};

use super::Indexer;
use super::index::{Index, Kept, Pin, PlacedCopy};
use crate::network::Step;
use crate::world::World;

pub(super) fn follow_lock(indexer: &mut Indexer, world: &mut World, providers: &[ProviderId]) -> Step {
    let time = indexer.undo_time.unwrap_or_default();
    if has_been_locked(time) && time.revision > indexer.followed_revision {
        renew_freed_copies(indexer);
        indexer.followed_revision = time.revision;
    }
    if !time.is_locked {
        return Ok(());
    }
    pin_freed(&mut indexer.index);
    indexer.memory.pinning_holders.clear();
    for &provider in providers {
        if world.ask(indexer.party, provider, |holder, _| Ok(holder.is_locked()))? == Ok(true) {
            indexer.memory.pinning_holders.insert(provider);
        }
    }
    Ok(())
}

fn renew_freed_copies(indexer: &mut Indexer) {
    for member in indexer.members.values_mut() {
        member.notes.freed_checked_commit = 0;
    }
    for copy in indexer.index.copies.iter_mut().filter(|copy| copy.freed_by.is_some()) {
        copy.kept = Kept::For(RETENTION);
    }
}

fn pin_freed(index: &mut Index) {
    for commit in index.journal.commits() {
        let Some(slice) = &commit.freed else { continue };
        if let Entry::Vacant(place) = index.pins.entry(slice.piece.root) {
            let pin = Pin { slice: Rc::clone(slice), freed_by: commit.head.number, is_wanted: false };
            place.insert(pin);
            index.slices.push(Rc::clone(slice));
        }
    }
}

pub(super) fn unpin_outdated(indexer: &mut Indexer) {
    if indexer.undo_time.is_some_and(|time| time.is_locked && time.revision == indexer.followed_revision) {
        return;
    }
    for pin in std::mem::take(&mut indexer.index.pins).into_values() {
        indexer.index.free(&pin.slice, pin.freed_by);
    }
}

pub(super) fn want_restorable(indexer: &mut Indexer) {
    if indexer.index.pins.is_empty() {
        return;
    }
    let shown = roots_at_members(indexer, |copy| copy.kept == Kept::InUse);
    for pin in indexer.index.pins.values_mut().filter(|pin| !pin.is_wanted) {
        pin.is_wanted = is_restorable(&pin.slice, &shown);
    }
}

/// Whether holders may have enough of a pinned slice that they have yet to show.
pub(super) fn awaits_holders(indexer: &Indexer) -> bool {
    if indexer.undo_time.is_some_and(|time| time.is_locked && time.revision > indexer.followed_revision) {
        return true;
    }
    let known = roots_at_members(indexer, |copy| !matches!(copy.kept, Kept::Until(_)));
    indexer.index.pins.values().any(|pin| !pin.is_wanted && is_restorable(&pin.slice, &known))
}

fn roots_at_members(indexer: &Indexer, is_wanted: impl Fn(&PlacedCopy) -> bool) -> BTreeSet<B256> {
    let at_members = indexer.index.copies.iter().filter(|copy| indexer.members.contains_key(&copy.provider));
    at_members.filter(|copy| is_wanted(copy)).map(|copy| copy.piece.root).collect()
}

fn is_restorable(slice: &Slice, roots: &BTreeSet<B256>) -> bool {
    let pieces = slice.pieces().iter().filter(|piece| roots.contains(&piece.root));
    pieces.count() >= pieces_to_restore(!slice.shards.is_empty())
}
