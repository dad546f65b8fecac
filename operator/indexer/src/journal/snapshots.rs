//! Passes a vault's snapshots on to its holders, and finds the one at which the journal can begin.
//!
//! A *snapshot* is a stretch of the journal, from after its *base* to its *end*, that states the whole vault again. The
//! commits up to the base can then be deleted ("trimmed"), which makes the snapshot the journal's *origin*. A
//! *rollback* is the owner's signed statement that it has given up the commits after a certain one.

use std::collections::BTreeMap;

use futures::future::join_all;
use iono_primitives::ProviderId;
use iono_storage_api::{Code, HolderState, ServiceError, Snapshots};
use iono_storage_rules::pins::prevents_trimming;
use iono_storage_rules::snapshot::{Follower, add_rollbacks, may_trim};
use iono_time::Timestamp;
use iono_vault::{Signed, Snapshot};

use crate::vault::Vault;

/// Notes a snapshot, if the vault has signed it and the journal has its base and its end.
pub(super) async fn add(vault: &Vault, signed: &Signed<Snapshot>) -> Result<(), ServiceError> {
    let snapshot = signed.verify(&vault.descriptor().key)?;
    let commits = &vault.index.commits;
    // A snapshot may have been begun before the journal was trimmed. It can then never become the origin.
    let trimmed_commits = origin(vault).await?.map_or(0, |origin| origin.base.number);
    let has_base = snapshot.base.number <= trimmed_commits || commits.contains(snapshot.base).await?;
    if snapshot.base.number >= snapshot.end.number || !has_base || !commits.contains(snapshot.end).await? {
        return Err(Code::Invalid.because("the snapshot is no part of the journal"));
    }
    vault.index.snapshots.add(signed, snapshot).await
}

/// The snapshot at which the index's journal begins.
pub(super) async fn origin(vault: &Vault) -> Result<Option<Snapshot>, ServiceError> {
    let Some(signed) = vault.index.snapshots.get().await?.origin else { return Ok(None) };
    Ok(Some(signed.verify(&vault.descriptor().key)?))
}

/// Gives the snapshots to these holders, and returns those that took them.
pub(super) async fn share(vault: &Vault, providers: &[ProviderId]) -> Result<Vec<ProviderId>, ServiceError> {
    let snapshots = vault.index.snapshots.get().await?;
    if snapshots.latest.is_none() {
        return Ok(Vec::new());
    }
    let takers = join_all(providers.iter().map(|provider| give(vault, *provider, &snapshots))).await;
    Ok(takers.into_iter().flatten().collect())
}

/// The snapshot before which the commits are deleted now. `takers` have taken the snapshots in this round.
pub(super) async fn due_origin(
    vault: &Vault,
    states: &BTreeMap<ProviderId, HolderState>,
    takers: &[ProviderId],
    now: Timestamp,
) -> Result<Option<Snapshot>, ServiceError> {
    let descriptor = vault.descriptor();
    let undo_time = vault.index.undo.time().await?;
    if prevents_trimming(undo_time, now) {
        return Ok(None);
    }
    // Commits have the keys of removed objects, so they stay as long as those. An indexer that loses its database also
    // learns from them which freed pieces still earn rent.
    let seen_by = now - undo_time.duration();
    let Some(signed) = vault.index.snapshots.next_origin(seen_by).await? else { return Ok(None) };
    let snapshot = signed.verify(&descriptor.key)?;
    let follower = |provider: ProviderId| Follower {
        has_taken_snapshots: takers.contains(&provider),
        last_commit: states.get(&provider).map_or(0, |state| state.head.number),
    };
    let followers: Vec<Follower> = vault.members.counted().into_iter().map(follower).collect();
    Ok(may_trim(snapshot, &followers, descriptor.write_quorum()).then_some(snapshot))
}

/// Gives these holders the rollbacks that any of them has. The owner has told only those that it reached at the time.
pub(super) async fn spread_rollbacks(vault: &Vault, providers: &[ProviderId]) {
    let answers = join_all(providers.iter().map(|provider| ask(vault, *provider))).await;
    let mut all = Snapshots::default();
    for known in answers.into_iter().flatten() {
        if let Err(refusal) = add_rollbacks(&mut all.rollbacks, known.rollbacks, &vault.descriptor().key) {
            tracing::debug!(vault = %vault.id, %refusal, "a holder's rollbacks were not taken");
        }
    }
    if !all.rollbacks.is_empty() {
        join_all(providers.iter().map(|provider| give(vault, *provider, &all))).await;
    }
}

async fn ask(vault: &Vault, provider: ProviderId) -> Option<Snapshots> {
    let holder = vault.members.holder(provider).ok()?;
    holder.snapshots().await.ok()?
}

async fn give(vault: &Vault, provider: ProviderId, snapshots: &Snapshots) -> Option<ProviderId> {
    let holder = vault.members.holder(provider).ok()?;
    holder.give_snapshots(snapshots).await.ok()?.then_some(provider)
}
