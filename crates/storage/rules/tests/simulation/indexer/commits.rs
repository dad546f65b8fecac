//! Takes commits from the client and from holders, as in `operator/indexer/src/journal`.

use std::rc::Rc;
use std::slice::from_ref;

use iono_primitives::ProviderId;
use iono_storage_api::Code;
use iono_storage_rules::custody::Custodies;
use iono_storage_rules::holders::repair::is_beyond_repair;
use iono_storage_rules::journal::{CatchUp, Place, reading_order, support};
use iono_storage_rules::payouts::{collateral, terms};
use iono_vault::{Head, Slice};

use super::index::Index;
use super::{Indexer, undo};
use crate::journal::Commit;
use crate::network::{Aborted, Step};
use crate::world::{RequestResult, World};

pub(super) fn catch_up(indexer: &mut Indexer, world: &mut World) -> Step {
    if indexer.memory.is_caught_up {
        return Ok(());
    }
    let mut sources = Vec::new();
    let mut undo_times = Vec::new();
    for &provider in indexer.members.keys() {
        let Ok(state) = world.state(indexer.party, provider)? else { continue };
        let Ok(undo_time) = undo::ask(indexer, world, provider)? else { continue };
        sources.push(state);
        undo_times.extend(undo_time);
    }
    let rule = CatchUp {
        members: indexer.members.len(),
        silent: indexer.providers_where(|member| member.is_silent).len(),
        may_skip_silent: indexer.may_skip_silent,
        write_quorum: world.descriptor.write_quorum(),
    };
    if sources.len() < rule.needed_journals() {
        return Err(Aborted);
    }
    undo::learn(indexer, undo_times);
    let heads: Vec<Head> = sources.iter().map(|source| source.head).collect();
    sources.sort_by_key(|source| reading_order(source.head, 0, &heads));
    if has_unsent_commit_lost_pieces(indexer, world, rule, &heads)? {
        indexer.index = Index::default();
        indexer.members.values_mut().for_each(terms::forget);
        world.note("dropped commits", indexer.party);
    }
    if indexer.undo_time.is_some() {
        sources.retain(|source| !rule.is_unacknowledged(source.head.number, &heads));
    }
    indexer.memory.checked.clear();
    let mut journals_read = 0;
    let mut proven_forks = 0;
    for source in &sources {
        let provider = source.arrears.provider;
        let Ok(journal) = world.ask(indexer.party, provider, |holder, _| Ok(holder.journal.clone()))? else {
            continue;
        };
        let mut pulled = indexer.index.follow(&journal);
        if pulled.is_err() && rule.yields_to(&support(source.head, &heads)) {
            indexer.index = Index::default();
            world.step(indexer.party)?;
            pulled = indexer.index.follow(&journal);
        } else if pulled.is_err() {
            proven_forks += 1;
        }
        let is_own_choice = indexer.members[&provider].notes.choice.is_some();
        journals_read += usize::from(pulled.is_ok() && rule.counts(source.head, is_own_choice, heads.len()));
    }
    if !rule.is_complete(journals_read, proven_forks) {
        return Err(Aborted);
    }
    indexer.may_skip_silent = true;
    indexer.memory.is_caught_up = true;
    Ok(())
}

fn has_unsent_commit_lost_pieces(
    indexer: &Indexer,
    world: &mut World,
    rule: CatchUp,
    heads: &[Head],
) -> Step<bool> {
    let unsent = indexer.index.journal.last().filter(|commit| rule.is_unsent(commit.previous, heads));
    let Some(slice) = unsent.and_then(|commit| commit.added.as_ref()) else { return Ok(false) };
    let mut proofs = Vec::new();
    for (number, piece) in slice.pieces().iter().enumerate() {
        for provider in slice.providers_of(number) {
            proofs.push(world.ask(indexer.party, provider, |holder, _| holder.prove(piece.root))?);
        }
    }
    Ok(is_beyond_repair(slice, &proofs))
}

/// Returns what the holders have signed for the commit.
pub(crate) fn append(
    indexer: &mut Indexer,
    world: &mut World,
    commit: &Rc<Commit>,
) -> RequestResult<Custodies> {
    if indexer.memory.is_dismissed {
        return Ok(Err(Code::Forbidden));
    }
    if commit.added.is_some() && indexer.memory.was_collateral_short {
        let gaps = collateral::gaps(&indexer.members, world.nominal_price, world.view());
        if !collateral::shortfall(&gaps, world.view()).is_zero() {
            return Ok(Err(Code::Unpaid));
        }
    }
    indexer.memory.is_caught_up &= commit.previous.number <= indexer.index.journal.head().number;
    catch_up(indexer, world)?;
    match store(indexer, world, commit)? {
        Ok(()) => replicate(indexer, world, commit).map(Ok),
        Err(Code::Conflict) => replicate(indexer, world, commit).map(|_| Err(Code::Conflict)),
        Err(code) => Ok(Err(code)),
    }
}

fn store(indexer: &mut Indexer, world: &mut World, commit: &Rc<Commit>) -> RequestResult {
    let mut promises = Custodies::default();
    let is_next = Place::of(commit.previous, indexer.index.journal.head()) == Place::Next;
    if is_next && !undo::admits(indexer, commit) {
        return Ok(Err(Code::Forbidden));
    }
    if is_next && let Some(slice) = &commit.added {
        promises = collect_promises(indexer, world, commit.head.number, slice)?;
        if !promises.lacking_pieces(from_ref(slice), world.descriptor.replicas).is_empty() {
            return Ok(Err(Code::Unavailable));
        }
    }
    let is_new = indexer.index.journal.append(commit);
    if is_new == Ok(true) {
        indexer.index.apply(commit);
        world.step(indexer.party)?;
        indexer
            .index
            .copies
            .retain(|copy| copy.added_by != commit.head.number || promises.has(copy.provider, &copy.piece));
        for copy in indexer.index.copies.iter().filter(|copy| copy.added_by == commit.head.number) {
            world.note_recorded(copy.provider, copy.piece);
        }
    }
    Ok(is_new.map(drop))
}

pub(crate) fn collect_promises(
    indexer: &Indexer,
    world: &mut World,
    commit: u64,
    slice: &Slice,
) -> Step<Custodies> {
    let mut promises = Custodies::default();
    let mut named: Vec<ProviderId> = slice.providers().collect();
    named.retain(|provider| indexer.members.contains_key(provider));
    let mut others = indexer.counted();
    others.retain(|provider| !named.contains(provider));
    for group in [named, others] {
        if promises.lacking_pieces(from_ref(slice), world.descriptor.replicas).is_empty() {
            break;
        }
        for provider in group {
            if let Ok(pieces) =
                world.ask(indexer.party, provider, |holder, _| holder.promise(commit, slice.pieces()))?
            {
                promises.add(provider, pieces);
            }
        }
    }
    Ok(promises)
}

fn replicate(indexer: &Indexer, world: &mut World, commit: &Commit) -> Step<Custodies> {
    let mut custodies = Custodies::default();
    for provider in indexer.providers_where(|member| !member.is_silent) {
        let answer = world.ask(indexer.party, provider, |holder, view| {
            holder.append(&indexer.index.journal, view.now)?;
            Ok(holder.held(commit.added_pieces()))
        })?;
        if let Ok(pieces) = answer {
            custodies.add(provider, pieces);
        }
    }
    Ok(custodies)
}

/// Gives a holder what it lacks, and takes what it has beyond.
pub(super) fn exchange(
    indexer: &mut Indexer,
    world: &mut World,
    provider: ProviderId,
    holders_head: Head,
) -> RequestResult {
    let head = indexer.index.journal.head();
    if holders_head.number > head.number
        && let Ok(journal) = world.ask(indexer.party, provider, |holder, _| Ok(holder.journal.clone()))?
    {
        let mut new_commits = journal.commits().iter().skip(head.number as usize);
        if !new_commits.all(|commit| undo::admits(indexer, commit)) {
            return Ok(Err(Code::Conflict));
        }
        // A fork shows in the push.
        let _ = indexer.index.follow(&journal);
    }
    if holders_head == head || head.number == 0 {
        return Ok(Ok(()));
    }
    world.ask(indexer.party, provider, |holder, view| holder.append(&indexer.index.journal, view.now))
}
