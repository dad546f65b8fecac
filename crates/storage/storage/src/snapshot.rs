//! Writes snapshots: runs of commits that state all slices and objects of the vault again. A new machine reads the
//! journal only from the latest snapshot on. With the owner's consent, holders later delete the commits before a
//! snapshot, which is called trimming.
//!
//! Each [`page`] is a commit of its own, which states its slices or objects as they are just before it. So other writes
//! go on meanwhile, and a snapshot that was interrupted can be continued at any later time.

mod notes;
mod page;

use iono_client::{Error, ErrorKind, Result};
use iono_storage_api::Indexer;
use iono_vault::{Descriptor, Signed, Snapshot};
use serde::Serialize;

use self::page::{Position, Progress};
use crate::access::Found;
use crate::commit::consent;
use crate::index::Index;
use crate::vault::Vault;

/// A page that other clients overtake this often waits for a quieter time.
const MAX_ATTEMPTS: usize = 20;
const PAGE_RECORDS: u32 = 1_000;

/// A snapshot that has been written.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct SnapshotInfo {
    /// The number of commits that a new machine no longer reads.
    pub replaced_commits: u64,
    /// Whether holders may delete the replaced commits.
    pub may_trim: bool,
}

/// Writes up to `max_pages` of a snapshot, if that spares new machines enough, and the indexer knows snapshots.
pub(crate) async fn make_if_due(vault: &Vault, max_pages: usize) -> Result<()> {
    let index = vault.index();
    if !is_due(index).await? {
        return Ok(());
    }
    let indexer_knows_snapshots = learn_latest(vault).await?;
    // `is_due` is checked again after the indexer's answer, which may show that another machine has written a snapshot.
    if !indexer_knows_snapshots || !is_due(index).await? {
        return Ok(());
    }
    let progress = write_pages(vault, max_pages).await?;
    if progress.next == Position::End {
        finish(vault, &progress).await?;
    }
    Ok(())
}

/// Writes a snapshot now. With `allows_trimming`, the owner first consents for good that old commits are deleted.
pub(crate) async fn make(vault: &Vault, allows_trimming: bool) -> Result<SnapshotInfo> {
    if !learn_latest(vault).await? {
        return Err(Error::new(ErrorKind::Provider, "the vault's indexer does not know snapshots")
            .hint("upgrade it, or name another with `iono storage init --indexer`"));
    }
    if allows_trimming {
        vault.commit(&[], &[consent::change()]).await?;
    }
    if vault.index().head().await?.number == 0 {
        return Ok(SnapshotInfo { replaced_commits: 0, may_trim: true });
    }
    let progress = write_pages(vault, usize::MAX).await?;
    let snapshot = finish(vault, &progress).await?;
    Ok(SnapshotInfo { replaced_commits: snapshot.base.number, may_trim: snapshot.may_trim })
}

/// Refuses an indexer or a standby of 0.3.0 for a vault whose journal is trimmed, or may be soon.
pub(crate) async fn require_indexers_that_follow(found: &Found, descriptor: &Descriptor) -> Result<()> {
    for manager in [Some(&descriptor.indexer), descriptor.standby.as_ref()] {
        let Some(manager) = manager else { continue };
        let indexer = Indexer::new(&found.journal.holders.dialer, &manager.endpoint, descriptor.vault)?;
        let is_older = matches!(indexer.snapshots().await, Ok(None));
        if is_older && may_be_trimmed(found).await {
            let message =
                format!("the indexer at {} cannot read a trimmed journal", manager.endpoint.address());
            return Err(
                Error::new(ErrorKind::Provider, message).hint("nothing was sent; it needs 0.4.0 or later")
            );
        }
    }
    Ok(())
}

/// Whether any holder shows a snapshot, signed by the vault, that allows trimming.
async fn may_be_trimmed(found: &Found) -> bool {
    let key = found.journal.index.keys.signing.public();
    for answer in &found.synced.answers {
        let Ok(Some(known)) = answer.holder.snapshots().await else { continue };
        let mut all = known.origin.iter().chain(&known.latest);
        if all.any(|signed| signed.verify(&key).is_ok_and(|snapshot| snapshot.may_trim)) {
            return true;
        }
    }
    false
}

/// Whether a snapshot is unfinished, or would spare a new machine enough of the journal.
pub(crate) async fn is_due(index: &Index) -> Result<bool> {
    if notes::progress(index).await?.is_some() {
        return Ok(true);
    }
    let replay = notes::replay(index).await?;
    Ok(replay.is_snapshot_due(notes::count_live_records(index).await?))
}

/// Notes the indexer's latest snapshot. Returns false for an indexer of 0.3.0, which would take the slices of a
/// snapshot for new ones, and miss their copies where a repair has moved them.
async fn learn_latest(vault: &Vault) -> Result<bool> {
    let answer = vault.indexer().snapshots().await.map_err(|refusal| vault.terms.indexer_failure(refusal))?;
    let Some(snapshots) = answer else { return Ok(false) };
    let index = vault.index();
    if let Some(signed) = snapshots.latest
        && let Ok(latest) = signed.verify(&index.keys.signing.public())
        && index.has(latest.base).await?
    {
        notes::note_snapshot(index, latest.base).await?;
    }
    Ok(true)
}

/// Begins a snapshot or continues the unfinished one, and saves the progress after each page.
async fn write_pages(vault: &Vault, max_pages: usize) -> Result<Progress> {
    let index = vault.index();
    let mut progress = match notes::progress(index).await? {
        Some(progress) => progress,
        None => Progress::begin(index.head().await?),
    };
    for _ in 0..max_pages {
        if progress.next == Position::End {
            break;
        }
        progress = write_page(vault, &progress).await?;
        notes::keep_progress(index, &progress).await?;
    }
    Ok(progress)
}

/// Signs the record of a snapshot whose pages are all acknowledged, and gives it to the indexer.
async fn finish(vault: &Vault, progress: &Progress) -> Result<Snapshot> {
    let index = vault.index();
    let has_consent = index.object(&consent::name()).await?.is_some();
    let may_trim = has_consent && can_standby_follow(vault).await;
    let signed_at = vault.terms.get().fund.now.as_secs();
    let snapshot = Snapshot { base: progress.base, end: progress.reached, may_trim, signed_at };
    let signed = Signed::new(&snapshot, &index.keys.signing);
    vault.indexer().add_snapshot(&signed).await.map_err(|refusal| vault.terms.indexer_failure(refusal))?;
    notes::note_snapshot(index, snapshot.base).await?;
    Ok(snapshot)
}

/// Commits the next page. If another client's commit takes its place in the journal, the page is prepared anew.
async fn write_page(vault: &Vault, progress: &Progress) -> Result<Progress> {
    for _ in 0..MAX_ATTEMPTS {
        let committer = vault.queue.committer().await;
        let page = page::prepare(vault.index(), progress, PAGE_RECORDS).await?;
        if committer.append(&page.commit, page.draft, &[]).await?.is_some() {
            return Ok(page.progress);
        }
    }
    Err(Error::new(
        ErrorKind::Timeout,
        "the snapshot is not finished, since other machines write without a pause",
    )
    .hint("`iono storage snapshot` continues it"))
}

/// A standby of 0.3.0 could not take a trimmed journal over.
async fn can_standby_follow(vault: &Vault) -> bool {
    let Some(standby) = vault.terms.descriptor().standby else { return true };
    let Ok(indexer) = Indexer::new(&vault.journal.holders.dialer, &standby.endpoint, vault.id) else {
        return false;
    };
    matches!(indexer.snapshots().await, Ok(Some(_)))
}

#[cfg(test)]
mod tests;
