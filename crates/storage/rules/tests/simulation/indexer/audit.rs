//! Visits and audits, as in `operator/indexer/src/audit`. A holder has so few pieces here that the samples cover all.

use std::time::Duration;

use alloy_primitives::B256;
use iono_primitives::ProviderId;
use iono_storage_rules::holders::audit::{Push, is_audit_due, judge_admitted_loss};
use iono_storage_rules::holders::questions::{OpenAudit, Questions};
use iono_storage_rules::holders::{AuditResult, Member, Visit, silence};
use iono_storage_rules::payouts::{rent, terms};
use iono_storage_rules::pins::has_been_locked;
use iono_time::Timestamp;
use iono_vault::{GRACE, Head, RETENTION};

use super::index::{Index, Kept, PlacedCopy};
use super::{Indexer, States, clock, commits, undo};
use crate::holder::{File, Holder};
use crate::network::Step;
use crate::world::World;

pub(super) fn visit_all(
    indexer: &mut Indexer,
    world: &mut World,
    states: &States,
    is_audit_round: bool,
) -> Step<Vec<Visit>> {
    let head = indexer.index.journal.head();
    let attempt =
        OpenAudit::after_attempt(Questions::from_seed(B256::ZERO, head.number), Duration::ZERO, world.now());
    let mut visits = Vec::new();
    for (&provider, state) in states {
        let exchanged =
            commits::exchange(indexer, world, provider, state.head)?.map_err(|code| code.because("refused"));
        let member = indexer.member(provider);
        let push = Push::of_answer(&exchanged, member.has_excuse(state.is_unpaid));
        if matches!(push, Push::Taken | Push::Forked) {
            member.notes.is_forked = push == Push::Forked;
        }
        if !is_audit_due(member, is_audit_round, world.now()) {
            visits.push(Visit::without_audit(provider, push));
            continue;
        }
        let proofs = match push {
            Push::Unanswered => AuditResult::Unanswered,
            _ => audit(indexer, world, provider, push.head_to_audit(head, state.head))?,
        };
        if terms::has_raised_prices(&indexer.members[&provider], state.prices)
            && indexer.index.in_use_at(provider).is_empty()
        {
            terms::take_anew(indexer.member(provider), state.prices);
        }
        let member = indexer.member(provider);
        let visit = Visit::after_audit(provider, push, proofs, member.notes.open_audit.as_ref());
        let result = visit.verdict.expect("it was audited");
        member.note_audit_result(result, attempt);
        if result == AuditResult::Failed {
            world.note(
                "failed audits",
                format_args!("{provider} at {:?}: {exchanged:?}, proofs {proofs:?}", indexer.party),
            );
        }
        visits.push(visit);
    }
    silence::note_unanswered_audits(&mut indexer.members, &visits, clock(world));
    Ok(visits)
}

fn audit(indexer: &mut Indexer, world: &mut World, provider: ProviderId, head: Head) -> Step<AuditResult> {
    if !indexer.memory.checked.contains(&provider) && indexer.members[&provider].is_unmeasured() {
        indexer.member(provider).begin_inventory();
    }
    if let Err(code) = world.ask(indexer.party, provider, |_, _| Ok(()))? {
        return Ok(AuditResult::of_refusal(&code.because("refused")));
    }
    let holder = &world.holders[&provider];
    let index = &mut indexer.index;
    if indexer.memory.checked.insert(provider) {
        if indexer.members[&provider].is_unmeasured() {
            forget_deleted(index, provider, holder);
        }
        if indexer.members[&provider].bytes == 0 {
            add_unused(index, provider, holder);
        }
    }
    let member = indexer.members.get_mut(&provider).expect("a member");
    if rent::must_show_unused(member) {
        forfeit_missing(index, provider, member, holder, world.scale);
    }
    let notes = &mut member.notes;
    if holder.journal.head().number >= head.number && head.number > notes.freed_checked_commit {
        follow_freeing(index, provider, holder, notes.freed_checked_commit, world.scale);
        notes.freed_checked_commit = head.number;
    }
    let is_unlisted = |copy: &PlacedCopy| !holder.files.get(&copy.piece.root).is_some_and(File::is_live);
    let may_disagree =
        indexer.undo_time.is_some_and(has_been_locked) && holder.undo_time != indexer.undo_time;
    if may_disagree && index.in_use_at(provider).iter().any(is_unlisted) {
        undo::spread(indexer, world, &[provider])?;
        return Ok(AuditResult::Unanswered);
    }
    let mut result =
        compare_lists(index, provider, holder, head, indexer.members[&provider].is_taking_inventory());

    if world.ask(indexer.party, provider, |_, _| Ok(()))?.is_err() {
        return Ok(result.max(AuditResult::Unanswered));
    }
    let holder = world.holders.get_mut(&provider).expect("it has answered");
    for copy in index.in_use_at(provider) {
        holder.note_recorded(copy.piece.root);
        if holder.prove(copy.piece.root).is_err() {
            index.remove(provider, copy.piece);
            result = AuditResult::Failed;
        }
    }
    Ok(result)
}

fn compare_lists(
    index: &mut Index,
    provider: ProviderId,
    holder: &Holder,
    head: Head,
    is_taking_inventory: bool,
) -> AuditResult {
    let copies = index.in_use_at(provider);
    let live = holder.files.iter().filter(|(_, file)| file.is_live());
    let has_whole_journal = holder.journal.head() == index.journal.head();
    if has_whole_journal && live.clone().count() == copies.len() && !is_taking_inventory {
        return AuditResult::Passed;
    }
    let listed: Vec<B256> = live.map(|(root, _)| *root).collect();
    let last_commit = head.number.min(holder.journal.head().number);
    let mut lost_copies = 0;
    for copy in &copies {
        if !listed.contains(&copy.piece.root) && copy.added_by <= last_commit {
            index.remove(provider, copy.piece);
            lost_copies += u64::from(!is_taking_inventory);
        }
    }
    for root in listed {
        if let Some(piece) = index.piece(root) {
            index.set(provider, piece, Kept::InUse);
        } else if is_taking_inventory {
            index.add_freed(provider, root);
        }
    }
    judge_admitted_loss(lost_copies, copies.len() as u64)
}

fn follow_freeing(index: &mut Index, provider: ProviderId, holder: &Holder, checked_commit: u64, scale: u64) {
    for copy in &mut index.copies {
        if copy.provider == provider && copy.freed_by > Some(checked_commit) {
            copy.kept = Kept::For(RETENTION);
        }
    }
    if holder.billed_bytes() <= index.billed_bytes(provider, holder.account.counted_at, scale) {
        return;
    }
    for &root in holder.files.keys() {
        if index.freed.get(&root).is_some_and(|freed| freed.commit > checked_commit) {
            index.add_freed(provider, root);
        }
    }
}

fn forfeit_missing(
    index: &mut Index,
    provider: ProviderId,
    member: &mut Member,
    holder: &Holder,
    scale: u64,
) {
    let is_missing = |copy: &mut PlacedCopy| {
        copy.provider == provider
            && matches!(copy.kept, Kept::For(_))
            && holder.prove(copy.piece.root).is_err()
    };
    let missing = index.copies.extract_if(.., is_missing);
    let missing_bytes = missing.map(|copy| u64::from(copy.piece.size) * scale).sum();
    let remaining_bytes =
        index.billed_bytes(provider, member.account.counted_at.unwrap_or(Timestamp::EPOCH), scale);
    rent::forfeit_missing(member, missing_bytes, remaining_bytes);
}

fn forget_deleted(index: &mut Index, provider: ProviderId, holder: &Holder) {
    let is_freed = |copy: &PlacedCopy| copy.provider == provider && copy.freed_by.is_some();
    let deleted = index.copies.iter().filter(|copy| is_freed(copy) && holder.prove(copy.piece.root).is_err());
    let last_deleted = deleted.filter_map(|copy| copy.freed_by).max();
    index.copies.retain(|copy| !is_freed(copy) || copy.freed_by > last_deleted);
}

fn add_unused(index: &mut Index, provider: ProviderId, holder: &Holder) {
    for (&root, _) in holder.files.iter().filter(|(_, file)| file.is_unused()) {
        if index.copy(provider, root).is_some_and(|copy| copy.kept != Kept::InUse) {
            continue;
        }
        if let Some(piece) = index.piece(root) {
            index.set(provider, piece, Kept::For(GRACE));
        } else {
            index.add_freed(provider, root);
        }
    }
}
