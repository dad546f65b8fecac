//! Tells the indexer which slices have become unused, and frees those whose time has come.
//!
//! A *slice* is a unit of stored data, which holders delete some days after a commit has *freed* it. The *undo time*
//! says for how long the owner can get removed data back. With a longer one than the default, writers do not free an
//! unused slice at once, and go this way instead.
//!
//! A *notice* says that no object uses a slice. The indexer lets a commit free the slice only once its notice is *due*,
//! which takes so long that the data lasts for the vault's undo time. Notices of slices that are in use, or already
//! freed, are withdrawn.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use alloy_primitives::B256;
use iono_client::{Error, ErrorKind, Result};
use iono_storage_api::{Code, Notice, NoticeChange, PAGE_ITEMS, ServiceError};
use iono_storage_rules::undo::Upkeep;
use iono_time::HOUR;

use super::marked_for_deletion;
use crate::commit::prepare::prepare_empty;
use crate::commit::undo_marker;
use crate::database::{self, Cell, with_rows};
use crate::index::Index;
use crate::vault::Vault;

/// The indexer finds the due notices once in each audit round.
const UPDATE_INTERVAL: Duration = Duration::from_secs(HOUR);
/// Pages that the indexer's list may have beyond the vault's size, for what other machines write meanwhile.
const SPARE_PAGES: u64 = 20;
/// How often a commit that frees slices is tried while other clients commit first. The slices then wait for the next
/// update.
const MAX_ATTEMPTS: usize = 20;

/// [`update`], unless this process has done that lately.
pub(crate) async fn update_if_due(vault: &Vault) -> Result<()> {
    let is_recent = vault.notices_compared_at.lock().is_some_and(|time| time.elapsed() < UPDATE_INTERVAL);
    if is_recent { Ok(()) } else { update(vault).await }
}

/// Withdraws wrong notices, gives the missing ones, and frees the slices whose notices are due. It sends no request for
/// a vault with the default undo time.
///
/// After all that, it fails if a withdrawn notice was for a slice in use, since no honest client gives such a notice.
pub(crate) async fn update(vault: &Vault) -> Result<()> {
    // The marker is a hidden object that a vault with a longer undo time has.
    if !undo_marker::is_set(&vault.index().pool).await? {
        return Ok(());
    }
    let upkeep = compare(vault).await?;
    let mut changes = Vec::new();
    changes.extend(upkeep.withdraw.chunks(PAGE_ITEMS).map(|page| NoticeChange::Withdraw(page.to_vec())));
    changes.extend(upkeep.give.chunks(PAGE_ITEMS).map(|page| NoticeChange::Give(page.to_vec())));
    for change in changes {
        vault.indexer().change_notices(&change).await.map_err(|error| vault.terms.indexer_failure(error))?;
    }
    for page in upkeep.free.chunks(PAGE_ITEMS) {
        free(vault, page).await?;
    }
    *vault.notices_compared_at.lock() = Some(Instant::now());
    match count_in_use(vault, upkeep.withdraw).await? {
        0 => Ok(()),
        count => Err(Error::new(ErrorKind::Failed, marked_for_deletion(count))),
    }
}

/// The number of slices that have a notice although objects use them. No honest client gives such a notice.
pub(super) async fn count_false(vault: &Vault) -> Result<u64> {
    count_in_use(vault, compare(vault).await?.withdraw).await
}

/// How many of these slices objects use.
async fn count_in_use(vault: &Vault, roots: Vec<B256>) -> Result<u64> {
    let rows: Vec<_> = roots.into_iter().map(|root| [Cell::blob(root)]).collect();
    let mut reading = vault.index().pool.acquire().await.map_err(ServiceError::from)?;
    let in_use =
        with_rows(&mut reading, "SELECT 1 FROM slices WHERE root IN (ROWS) AND used > 0", rows).await?;
    Ok(in_use.len() as u64)
}

/// Compares the indexer's notices with the unused slices, to find what has to be given, withdrawn and freed.
async fn compare(vault: &Vault) -> Result<Upkeep> {
    let notices = read_all(vault).await.map_err(|error| vault.terms.indexer_failure(error))?;
    // The journal is read second, so that it has the removal behind each notice of another machine.
    vault.refresh().await?;
    Ok(Upkeep::of(&notices, unused_slices(vault.index()).await?))
}

/// Reads the indexer's notices. The pages are limited, so that an indexer cannot make the list endless.
async fn read_all(vault: &Vault) -> Result<Vec<Notice>, ServiceError> {
    let max_pages = vault.index().live_slices().await? / PAGE_ITEMS as u64 + SPARE_PAGES;
    let mut notices: Vec<Notice> = Vec::new();
    for _ in 0..max_pages {
        let after = notices.last().map_or(B256::ZERO, |last| last.slice);
        let page = vault.indexer().notices(after).await?;
        notices.extend(page.iter().take(PAGE_ITEMS));
        if page.len() < PAGE_ITEMS {
            return Ok(notices);
        }
    }
    Err(Code::Invalid.because("it lists more notices than the vault has slices"))
}

async fn unused_slices(index: &Index) -> Result<BTreeSet<B256>, ServiceError> {
    // The middle condition lets SQLite use the index `half_empty_slices`.
    let query =
        sqlx::query_scalar("SELECT root FROM slices WHERE is_freed = 0 AND size >= used * 2 AND used = 0");
    let roots: Vec<Vec<u8>> = query.fetch_all(&index.pool).await?;
    roots.iter().map(|root| database::hash(root)).collect()
}

/// Frees these slices by a commit without writes.
async fn free(vault: &Vault, due: &[B256]) -> Result<()> {
    for _ in 0..MAX_ATTEMPTS {
        let committer = vault.queue.committer().await;
        let freeing = prepare_empty(vault.index(), due).await?;
        // `append` gives `None` if another client's commit has taken this one's place in the journal.
        let is_appended = committer.append(&freeing.commit, freeing.draft, &[]).await?.is_some();
        if is_appended {
            break;
        }
    }
    Ok(())
}
