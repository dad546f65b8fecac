//! Enforces the undo time and passes its record on, as in `undo.rs` and `index/undo.rs` of `operator/indexer`.

use iono_primitives::ProviderId;
use iono_storage_api::require_unlocked;
use iono_storage_messages::{Notice, NoticeChange};
use iono_storage_rules::pins::has_been_locked;
use iono_storage_rules::undo::{needs_notices, notice_period};
use iono_time::Timestamp;
use iono_vault::UndoTime;

use super::{Indexer, pins};
use crate::journal::Commit;
use crate::network::Step;
use crate::world::{RequestResult, World};

pub(crate) fn take_undo_time(indexer: &mut Indexer, world: &mut World, time: UndoTime) -> Step {
    keep(indexer, time);
    let providers = indexer.providers_where(|member| !member.is_silent);
    spread(indexer, world, &providers).map(drop)
}

/// Returns the holders that may have missed a lock or its end.
pub(super) fn spread(
    indexer: &mut Indexer,
    world: &mut World,
    providers: &[ProviderId],
) -> Step<Vec<ProviderId>> {
    let mut uninformed = Vec::new();
    let mut answers = Vec::new();
    for &provider in providers {
        match ask(indexer, world, provider)? {
            Ok(shown) => answers.push((provider, shown)),
            Err(_) => uninformed.push(provider),
        }
    }
    learn(indexer, answers.iter().filter_map(|(_, shown)| *shown).collect());
    let Some(latest) = indexer.undo_time else { return Ok(Vec::new()) };
    for (provider, shown) in answers {
        if shown != Some(latest) && world.give_undo_time(indexer.party, provider, latest)?.is_err() {
            uninformed.push(provider);
        }
    }
    Ok(if has_been_locked(latest) { uninformed } else { Vec::new() })
}

pub(super) fn ask(
    indexer: &Indexer,
    world: &mut World,
    provider: ProviderId,
) -> RequestResult<Option<UndoTime>> {
    world.ask(indexer.party, provider, |holder, _| Ok(holder.undo_time))
}

pub(super) fn learn(indexer: &mut Indexer, shown: Vec<UndoTime>) {
    for time in shown {
        keep(indexer, time);
    }
    pins::unpin_outdated(indexer);
}

fn keep(indexer: &mut Indexer, time: UndoTime) {
    if indexer.undo_time.is_none_or(|kept| kept.revision < time.revision) {
        indexer.undo_time = Some(time);
        indexer.index.notices.values_mut().for_each(|notice| notice.is_due = false);
    }
}

pub(super) fn admits(indexer: &Indexer, commit: &Commit) -> bool {
    let time = indexer.undo_time.unwrap_or_default();
    if require_unlocked(time).is_err() {
        return false;
    }
    let Some(freed) = commit.freed.as_ref().filter(|_| needs_notices(time)) else { return true };
    let is_due = indexer.index.notices.get(&freed.piece.root).is_some_and(|notice| notice.is_due);
    is_due || !indexer.index.slices.contains(freed)
}

pub(crate) fn notices(indexer: &Indexer) -> Vec<Notice> {
    indexer
        .index
        .notices
        .iter()
        .map(|(slice, notice)| Notice { slice: *slice, is_due: notice.is_due })
        .collect()
}

pub(crate) fn change_notices(indexer: &mut Indexer, change: &NoticeChange) {
    let index = &mut indexer.index;
    match change {
        NoticeChange::Give(roots) => {
            for slice in index.slices.iter().filter(|slice| roots.contains(&slice.piece.root)) {
                index.notices.entry(slice.piece.root).or_default();
            }
        }
        NoticeChange::Withdraw(roots) => index.notices.retain(|root, _| !roots.contains(root)),
    }
}

pub(super) fn age_notices(indexer: &mut Indexer, now: Timestamp) {
    let period = notice_period(indexer.undo_time.unwrap_or_default());
    for notice in indexer.index.notices.values_mut() {
        let seen_at = *notice.seen_at.get_or_insert(now);
        notice.is_due |= seen_at + period <= now;
    }
}
