//! Makes and releases copies, as in `repair.rs` and `surplus.rs` of `operator/indexer`.

use iono_primitives::ProviderId;
use iono_storage_rules::holders::repair::{Surplus, missing_copies, surplus, targets, wanted_copies};
use iono_storage_rules::holders::roster::Size;
use iono_storage_rules::pins::occupied_holders;
use iono_vault::{GRACE, Piece};

use super::index::Kept;
use super::{Indexer, States};
use crate::network::Step;
use crate::world::World;

pub(super) fn restore_copies(indexer: &mut Indexer, world: &mut World, states: &States) -> Step {
    let counted = indexer.counted();
    let Indexer { index, members, party, memory, .. } = indexer;
    for slice in index.wanted_slices() {
        let wanted = wanted_copies(&slice, &world.descriptor).into();
        for &piece in slice.pieces() {
            let missing = missing_copies(members, &index.holders_of(piece), wanted);
            if missing == 0 {
                continue;
            }
            let is_pinned = index.pins.contains_key(&slice.piece.root);
            let mut by_piece: Vec<Vec<ProviderId>> =
                slice.pieces().iter().map(|piece| index.holders_of(*piece)).collect();
            let holders = if is_pinned && !slice.shards.is_empty() {
                for holders in &mut by_piece {
                    holders.retain(|provider| counted.contains(provider));
                }
                occupied_holders(&by_piece)
            } else {
                by_piece.concat()
            };
            let mut targets = targets(members, &holders, piece.size, &mut world.random);
            targets.retain(|provider| states.contains_key(provider));
            if is_pinned {
                targets.retain(|provider| memory.pinning_holders.contains(provider));
            }
            if targets.is_empty() || !world.read(*party, &slice, members.keys().copied())? {
                break;
            }
            for _ in 0..missing {
                if let Some(provider) = world.store(*party, piece, &mut targets)? {
                    index.set(provider, piece, Kept::InUse);
                    world.note_recorded(provider, piece);
                    world.note("repairs", format_args!("{:#} to {provider}", piece.root));
                }
            }
        }
    }
    Ok(())
}

pub(super) fn release_copies(indexer: &mut Indexer, world: &mut World) -> Step {
    let size = Size::of(&world.descriptor);
    let mut slices = indexer.index.slices.clone();
    slices.retain(|slice| !indexer.index.pins.contains_key(&slice.piece.root));
    for slice in slices {
        let wanted = wanted_copies(&slice, &world.descriptor).into();
        for &piece in slice.pieces() {
            let holders = indexer.index.holders_of(piece);
            if holders.len() > wanted
                && let Some(found) = surplus(&indexer.members, &holders, wanted, size, world.now())
            {
                release(indexer, world, piece, found)?;
            }
        }
    }
    Ok(())
}

fn release(indexer: &mut Indexer, world: &mut World, piece: Piece, surplus: Surplus) -> Step {
    for provider in surplus.kept {
        if world.ask(indexer.party, provider, |holder, _| holder.prove(piece.root))?.is_err() {
            return Ok(());
        }
    }
    for provider in surplus.released {
        indexer.index.set(provider, piece, Kept::For(GRACE));
        let answer = world.ask(indexer.party, provider, |holder, view| {
            holder.release(piece.root, view.now);
            Ok(())
        })?;
        if answer.is_ok() {
            world.note("released copies", format_args!("{:#} at {provider}", piece.root));
        }
    }
    Ok(())
}
