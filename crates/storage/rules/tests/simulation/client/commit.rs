//! The client's requests for one commit, as in `crates/storage/storage/src/commit.rs`.

use std::rc::Rc;
use std::slice::from_ref;

use iono_primitives::ProviderId;
use iono_storage_api::Code;
use iono_storage_rules::custody::Custodies;
use iono_storage_rules::journal::majority;
use iono_vault::Slice;

use crate::indexer::{self, Indexer};
use crate::journal::Commit;
use crate::network::{Aborted, Party, Step};
use crate::world::{RequestResult, World};

pub(super) const ATTEMPTS: usize = 3;

pub(super) fn writable_providers(world: &mut World, manager: &Indexer) -> Step<Vec<ProviderId>> {
    let to = Party::Indexer(world.manager());
    world.send(Party::Client, to, |_| Ok(manager.counted()))?.map_err(|_| Aborted)
}

pub(super) fn obtain_promises(
    world: &mut World,
    manager: &Indexer,
    commit: &Commit,
    uploads: &mut Custodies,
) -> RequestResult {
    let Some(slice) = commit.added.as_deref() else { return Ok(Ok(())) };
    let mut refusal = Code::Unavailable;
    for _ in 0..ATTEMPTS {
        let mut promises = Custodies::default();
        for provider in world.view().providers() {
            let pieces = uploads.pieces_at(provider, from_ref(slice));
            if pieces.is_empty() {
                continue;
            }
            match world
                .ask(Party::Client, provider, |holder, _| holder.promise(commit.head.number, &pieces))?
            {
                Ok(promised) => promises.add(provider, promised),
                Err(Code::Conflict) => refusal = Code::Conflict,
                Err(_) => {}
            }
        }
        if promises.lacking_pieces(from_ref(slice), world.descriptor.replicas).is_empty() {
            return Ok(Ok(()));
        }
        for provider in writable_providers(world, manager)? {
            uploads.add(provider, []);
        }
        let spare = uploads.providers_without(slice);
        for (provider, pieces) in copy_missing(world, slice, &promises, spare)?.pieces_by_provider {
            uploads.add(provider, pieces);
        }
    }
    Ok(Err(refusal))
}

/// Has the indexer order the commit, and returns what a majority of the holders has signed.
pub(super) fn send(
    world: &mut World,
    manager: &mut Indexer,
    commit: &Rc<Commit>,
) -> RequestResult<Custodies> {
    let to = Party::Indexer(world.manager());
    for _ in 0..ATTEMPTS {
        let append =
            |world: &mut World| indexer::append(manager, world, commit).unwrap_or(Err(Code::Unavailable));
        match world.send(Party::Client, to, append)? {
            Ok(custodies) => return require_majority(world, commit, custodies),
            Err(Code::Unavailable) => {}
            Err(code) => return Ok(Err(code)),
        }
        let Some(slice) = &commit.added else { continue };
        let promises = world.send(Party::Client, to, |world| {
            indexer::collect_promises(manager, world, commit.head.number, slice)
                .map_err(|_| Code::Unavailable)
        })?;
        restore_missing_copies(world, slice, &promises.map_err(|_| Aborted)?)?;
    }
    Ok(Err(Code::Unavailable))
}

fn require_majority(
    world: &mut World,
    commit: &Rc<Commit>,
    mut custodies: Custodies,
) -> RequestResult<Custodies> {
    let present = world.view().providers();
    let write_quorum = world.descriptor.write_quorum();
    custodies.pieces_by_provider.retain(|provider, _| present.contains(provider));
    if custodies.holder_count() < write_quorum {
        return Ok(Err(Code::Unavailable));
    }
    let needed = majority(present.len(), write_quorum);
    for provider in present {
        if custodies.holder_count() < needed
            && !custodies.pieces_by_provider.contains_key(&provider)
            && let Ok(pieces) =
                world.ask(Party::Client, provider, |holder, view| holder.append_one(commit, view.now))?
        {
            custodies.add(provider, pieces);
        }
    }
    Ok(if custodies.holder_count() < needed { Err(Code::Unavailable) } else { Ok(custodies) })
}

pub(super) fn restore_missing_copies(world: &mut World, slice: &Slice, custodies: &Custodies) -> Step {
    copy_missing(world, slice, custodies, custodies.providers_without(slice)).map(drop)
}

/// Stores at the `candidates` what `custodies` lack, and returns those new copies.
fn copy_missing(
    world: &mut World,
    slice: &Slice,
    custodies: &Custodies,
    mut candidates: Vec<ProviderId>,
) -> Step<Custodies> {
    let mut copies = Custodies::default();
    for (&piece, missing) in
        slice.pieces().iter().zip(custodies.missing_copies(slice, world.descriptor.replicas))
    {
        if missing > 0 && !world.read(Party::Client, slice, world.view().all_providers())? {
            return Err(Aborted);
        }
        for _ in 0..missing {
            let provider = world.store(Party::Client, piece, &mut candidates)?.ok_or(Aborted)?;
            copies.add(provider, [piece]);
        }
    }
    Ok(copies)
}
