//! Reads a vault as it was at an earlier time.
//!
//! Removed data and the commits that name it are kept for the vault's undo time. So the journal, replayed up to a moment
//! within that span, gives an index whose objects can all be read.
//!
//! Nothing here depends on a later commit or snapshot, which the thief of a credential may have written.
//!
//! A run is one backup of a folder. It takes many commits, so a moment can fall into the middle of it.

pub(crate) mod commits;
mod end_search;
mod log;
mod replay;

use std::cmp::Reverse;
use std::path::Path;
use std::sync::Arc;

use futures::stream::BoxStream;
use iono_client::time::format_timestamp;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_storage_api::{Code, ServiceError};
use iono_storage_rules::undo::earliest_time;
use iono_time::{MINUTE, Timestamp};
use iono_vault::{ObjectName, UndoTime};
use tempfile::TempDir;
use tokio::io::AsyncWrite;

pub use self::log::LogEntry;
use self::replay::replay;
use crate::access::CredentialAccess;
use crate::files::Transferred;
use crate::holders::HolderResponse;
use crate::index::Index;
use crate::journal::Pulling;
use crate::listing::Entry;
use crate::lock::require_unlocked;
use crate::progress::Progress;
use crate::runs::record::last_whole_commit;
use crate::runs::{self, Run};
use crate::stage::now;
use crate::undo;
use crate::vault::Vault;

/// A point in a vault's past.
#[derive(Debug, Clone, Copy)]
pub enum Moment {
    /// The end of this Unix second, by the clocks of the machines that wrote to the vault.
    Time(u64),
    /// Just after the commit with this number.
    Commit(u64),
}

/// A vault as it was at a moment within its undo time. It can only be read.
pub struct PastVault {
    vault: Arc<Vault>,
    /// The number of the last commit that it shows.
    commit: u64,
    /// The earliest Unix time of which the vault has all data.
    earliest_time: u64,
    /// The run that was left out, because it had not finished at the wanted moment.
    skipped_run: Option<Run>,
    /// Says which objects may be gone, if the vault cannot vouch for that time.
    gaps: Option<String>,
    /// The temporary folder that has the index of that moment.
    _folder: TempDir,
}

impl PastVault {
    /// Reads the vault's journal from the holders, up to that moment.
    pub async fn open(access: &CredentialAccess, moment: Moment) -> Result<Self> {
        let mut vault = Vault::open_without_journal(access).await?;
        let undo_time = undo::time(&vault).await;
        // Holders refuse the keys of a locked vault. Only the owner's separate key for reading opens it then.
        match &access.credential.owners_reader {
            Some(reader) if undo_time.is_locked => {
                vault = Vault::connect(access, Pulling::Nothing, reader).await?
            }
            _ => require_unlocked(undo_time)?,
        }
        let answers = longest_journals_first(&vault).await?;
        let gaps = match moment {
            Moment::Time(unix_time) => warning_of_gaps(retained_data_at(unix_time, undo_time, now())?),
            Moment::Commit(number) => {
                require_written(number, &answers)?;
                None
            }
        };
        let mut failure = Code::Unavailable.because("no holder answers");
        // Each holder is tried in turn, with an empty index in a temporary folder, until one gives that state.
        for answer in &answers {
            let folder = tempfile::tempdir_in(&vault.cache_folder);
            let folder = folder.or_fail(ErrorKind::Setup, "cannot make a folder in the vault's cache")?;
            let past = Index::open(folder.path(), Arc::clone(&vault.index().keys)).await?;
            match replay(answer, &answers, &past, moment).await {
                Ok(()) => {
                    return Ok(Self {
                        commit: past.head().await?.number,
                        vault: Arc::new(vault.showing(past)),
                        earliest_time: earliest_time(undo_time, Timestamp::now()).as_secs(),
                        skipped_run: None,
                        gaps,
                        _folder: folder,
                    });
                }
                Err(error) => failure = answer.blame(&error),
            }
        }
        let hint = match failure.code {
            Code::Behind => {
                "that state is older than the undo time; `iono storage log` shows the commits that are kept"
            }
            _ => "try again later; `iono storage status` shows the holders",
        };
        Err(no_journal(&failure).hint(hint))
    }

    /// [`PastVault::open`], but if a backup of the names that begin with `prefix` had not finished at that moment, it
    /// goes back to the one before.
    pub async fn open_whole(access: &CredentialAccess, moment: Moment, prefix: &str) -> Result<Self> {
        let past = Self::open(access, moment).await?;
        let runs = past.runs(prefix).await?;
        let Some(commit) = last_whole_commit(&runs, past.earliest_time) else { return Ok(past) };
        let earlier = Self::open(access, Moment::Commit(commit)).await?;
        let skipped_run = runs.into_iter().find(|run| !run.is_finished);
        Ok(Self { skipped_run, gaps: past.gaps, ..earlier })
    }

    /// The number of the last commit that it shows.
    #[must_use]
    pub fn commit(&self) -> u64 {
        self.commit
    }

    /// The unfinished run that [`PastVault::open_whole`] has left out.
    #[must_use]
    pub fn skipped_run(&self) -> Option<&Run> {
        self.skipped_run.as_ref()
    }

    /// The latest run of each folder that has names which begin with `prefix`. Of one that has not finished, it shows
    /// only a part.
    pub async fn runs(&self, prefix: &str) -> Result<Vec<Run>> {
        let mut runs = runs::all(&self.vault).await?;
        runs.retain(|run| run.overlaps(prefix));
        Ok(runs)
    }

    /// The same state as a vault that refuses all writes. It works for as long as this is kept.
    #[must_use]
    pub fn read_only(&self) -> &Arc<Vault> {
        &self.vault
    }

    /// The last `limit` runs and other commits that change objects or cannot be read, oldest first.
    pub async fn log(access: &CredentialAccess, limit: usize) -> Result<Vec<LogEntry>> {
        let vault = Vault::open_without_journal(access).await?;
        let mut failure = Code::Unavailable.because("no holder answers");
        for answer in longest_journals_first(&vault).await? {
            match log::read(&answer, &vault.index().keys, limit).await {
                Ok(entries) => return Ok(entries),
                Err(error) => failure = answer.blame(&error),
            }
        }
        Err(no_journal(&failure).hint("try again later; `iono storage status` shows the holders"))
    }

    /// Lists the objects of that moment, as [`Vault::entries`] does.
    pub fn entries(&self, prefix: &str) -> BoxStream<'_, Result<Entry>> {
        self.vault.entries(prefix)
    }

    /// Downloads objects of that moment, as [`Vault::get_path`] does.
    pub async fn get_path(
        &self,
        from: &ObjectName,
        to: &Path,
        progress: Progress<'_>,
    ) -> Result<Transferred> {
        self.vault.get_path(from, to, progress).await
    }

    /// Restores an archive of that moment, as [`Vault::restore`] does.
    pub async fn restore(&self, from: &ObjectName, to: &Path, progress: Progress<'_>) -> Result<Transferred> {
        self.vault.restore(from, to, progress).await
    }

    /// Writes an object of that moment to a stream, as [`Vault::get_into`] does.
    pub async fn get_into(
        &self,
        name: &ObjectName,
        to: impl AsyncWrite + Unpin,
        progress: &(dyn Fn(u64) + Sync),
    ) -> Result<()> {
        self.vault.get_into(name, to, progress).await
    }

    /// Says why what the vault shows may be out of date, as [`Vault::warning`] does.
    #[must_use]
    pub fn warning(&self) -> Option<&str> {
        self.vault.warning()
    }

    /// Says which of its objects may be gone, if it is of a time that the vault cannot vouch for. Reading one of those
    /// fails.
    #[must_use]
    pub fn gaps(&self) -> Option<&str> {
        self.gaps.as_deref()
    }

    /// Signs the last receipts, as [`Vault::close`] does.
    pub async fn close(&self) {
        self.vault.close().await;
    }
}

/// The holders from which an earlier state may be read, those with the longest journals first.
pub(crate) async fn longest_journals_first(vault: &Vault) -> Result<Vec<HolderResponse>> {
    let mut answers = vault.journal.sync().await?.answers;
    answers.sort_by_key(|answer| Reverse(answer.state.head.number));
    // A holder that is far behind would pass an earlier state off as the wanted one. So only journals of at least the
    // median length are kept, which leaves at least half of the holders.
    let middle = answers.len().saturating_sub(1) / 2;
    let median_length = answers.get(middle).map_or(0, |answer| answer.state.head.number);
    answers.retain(|answer| answer.state.head.number >= median_length);
    Ok(answers)
}

pub(crate) fn no_journal(failure: &ServiceError) -> Error {
    Error::new(ErrorKind::Provider, format!("no holder gives that part of the vault's journal: {failure}"))
}

fn require_written(number: u64, answers: &[HolderResponse]) -> Result<()> {
    match answers.iter().map(|answer| answer.state.head.number).max() {
        Some(last) if last < number => {
            let why = format!("the vault has no commit {number}; its last one is {last}");
            Err(Error::new(ErrorKind::Usage, why).hint("`iono storage log` shows them"))
        }
        _ => Ok(()),
    }
}

/// How much the vault still has of an earlier state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kept {
    All,
    /// It lacks what was removed before this Unix time, or may do so.
    AllSince(u64),
}

/// Refuses a time of which the vault keeps nothing but by chance.
fn retained_data_at(unix_time: u64, undo_time: UndoTime, now: u64) -> Result<Kept> {
    if unix_time > now {
        return Err(Error::new(ErrorKind::Usage, "that time is in the future").hint("times are in UTC"));
    }
    // A minute of tolerance, since the caller has worked out a time such as "seven days ago" a moment before.
    let wanted = unix_time + MINUTE;
    let earliest_whole = earliest_time(undo_time, Timestamp::from_secs(now)).as_secs();
    if wanted >= earliest_whole {
        return Ok(Kept::All);
    }
    // A state from before the undo time was raised lacks only what was removed before the raise. And a locked vault
    // frees nothing, however long its owner takes to read it.
    let start_of_undo_time = now.saturating_sub(undo_time.seconds());
    if wanted >= start_of_undo_time || undo_time.is_locked {
        return Ok(Kept::AllSince(earliest_whole));
    }
    let why = format!("the vault reaches back only to {}", format_timestamp(start_of_undo_time * 1_000));
    Err(Error::new(ErrorKind::Usage, why).hint(format!(
        "its undo time is {} days; older data may still be there, so try the number of a commit from `iono storage log`",
        undo_time.days
    )))
}

fn warning_of_gaps(kept: Kept) -> Option<String> {
    let Kept::AllSince(unix_time) = kept else { return None };
    let time = format_timestamp(unix_time * 1_000);
    Some(format!("objects that were removed or replaced before {time} may be listed, but no longer be there"))
}

#[cfg(test)]
mod tests {
    use iono_storage_rules::undo::with_days;
    use iono_time::DAY;

    use super::*;

    #[test]
    fn only_a_time_within_the_undo_time_is_kept() {
        let month = UndoTime { days: 30, ..UndoTime::default() };
        for (day, expected) in [(101, None), (100, Some(Kept::All)), (70, Some(Kept::All)), (69, None)] {
            assert_eq!(retained_data_at(day * DAY, month, 100 * DAY).ok(), expected, "{day}");
        }
        let error = retained_data_at(69 * DAY, month, 100 * DAY).unwrap_err();
        assert!(error.hint.unwrap().contains("the number of a commit"));
    }

    #[test]
    fn a_time_before_a_raise_or_a_lock_is_read_with_a_warning() {
        let raised_on_day_100 = with_days(UndoTime::default(), 30, Timestamp::from_secs(100 * DAY));
        let locked = UndoTime { is_locked: true, revision: 110 * DAY, ..UndoTime::default() };
        for (undo_time, day, expected) in [
            (raised_on_day_100, 100, Some(Kept::All)),
            (raised_on_day_100, 99, Some(Kept::AllSince(100 * DAY))),
            (raised_on_day_100, 90, Some(Kept::AllSince(100 * DAY))),
            (raised_on_day_100, 89, None),
            (locked, 103, Some(Kept::All)),
            (locked, 50, Some(Kept::AllSince(103 * DAY))),
        ] {
            assert_eq!(
                retained_data_at(day * DAY, undo_time, 120 * DAY).ok(),
                expected,
                "day {day} of {undo_time:?}"
            );
        }
    }
}
