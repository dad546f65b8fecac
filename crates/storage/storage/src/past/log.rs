//! Lists the runs and commits that have changed a vault's objects, so that its owner can find the state before a mistake.
//!
//! A run is one backup of a folder. It takes many commits, which the log shows as one entry.

use std::collections::{BTreeMap, VecDeque};
use std::ops::ControlFlow;

use iono_storage_api::ServiceError;
use iono_vault::{Change, ObjectName, VaultKeys};
use serde::Serialize;

use super::commits;
use crate::commit::clock;
use crate::holders::HolderResponse;
use crate::runs::Run;
use crate::versions::is_hidden_version;

/// What one commit, or all commits of one run of a backup, did to the objects of buckets.
#[derive(Debug, Clone, Default, Serialize)]
#[non_exhaustive]
pub struct LogEntry {
    /// The number of the commit, or of the run's last one, for [`Moment::Commit`](super::Moment::Commit).
    pub commit: u64,
    /// The commit's Unix time by its writer's clock, if it tells one.
    pub time: Option<u64>,
    /// The number of objects that the commit or run writes. A snapshot of the journal writes all again, with their old
    /// times.
    pub written: usize,
    /// The number of objects, earlier versions and whole folders that the commit or run removes.
    pub removed: usize,
    /// The first name that the commit or run removes, or else the first that it writes. For a run, it is the folder.
    pub name: Option<ObjectName>,
    /// Whether the commit cannot be decrypted or decoded, so that no later state can be read.
    pub is_unreadable: bool,
    /// The run that the entry stands for, if it is more than a single commit.
    pub run: Option<Run>,
}

impl LogEntry {
    /// Returns `None` for a commit that changes no object of a bucket.
    fn of(commit: u64, changes: &[Change]) -> Option<Self> {
        let mut written = Vec::new();
        let mut removed = Vec::new();
        for change in changes {
            match change {
                Change::Put(name, _) => written.push(name),
                Change::Delete(name) | Change::DeletePrefix(name) => removed.push(name),
                Change::Move(_) => {}
            }
        }
        written.retain(|name| !name.bucket().is_empty());
        removed.retain(|name| !name.bucket().is_empty() || is_hidden_version(name));
        let name = *removed.first().or(written.first())?;
        Some(Self {
            commit,
            time: clock::time_of(changes),
            written: written.len(),
            removed: removed.len(),
            name: Some(name.clone()),
            is_unreadable: false,
            run: None,
        })
    }
}

/// Collects the last entries of the log, from the commits in their order.
struct Log {
    limit: usize,
    closed: VecDeque<LogEntry>,
    /// The runs that have begun and not ended, by their folders.
    open: BTreeMap<String, LogEntry>,
}

impl Log {
    fn new(limit: usize) -> Self {
        Self { limit, closed: VecDeque::new(), open: BTreeMap::new() }
    }

    fn add(&mut self, commit: u64, changes: &[Change]) {
        if let Some(run) = Run::of_commit(changes) {
            self.add_run(commit, clock::time_of(changes), run);
        } else if let Some(entry) = LogEntry::of(commit, changes) {
            match self.run_that_made(&entry, changes) {
                Some(run) => {
                    run.commit = entry.commit;
                    run.time = entry.time;
                    run.written += entry.written;
                    run.removed += entry.removed;
                }
                None => self.close(entry),
            }
        }
    }

    /// Takes the record of a run's start or end.
    fn add_run(&mut self, commit: u64, time: Option<u64>, run: Run) {
        let open = self.open.remove(&run.folder);
        let name = run.folder.parse().ok();
        if run.is_finished {
            self.close(LogEntry { commit, time, name, run: Some(run), ..open.unwrap_or_default() });
            return;
        }
        if let Some(unfinished) = open {
            self.close(unfinished);
        }
        let folder = run.folder.clone();
        self.open.insert(folder, LogEntry { commit, time, name, run: Some(run), ..LogEntry::default() });
    }

    /// A commit does not name its writer, so it counts for the innermost run in whose folder it lies.
    fn run_that_made(&mut self, entry: &LogEntry, changes: &[Change]) -> Option<&mut LogEntry> {
        // No run removes a whole folder at once, and such a removal must not be hidden in one that was interrupted.
        if changes.iter().any(|change| matches!(change, Change::DeletePrefix(_))) {
            return None;
        }
        let name = entry.name.as_ref()?.to_string();
        let ends_of_folders = name.rmatch_indices('/').map(|(position, _)| position);
        let folder =
            ends_of_folders.map(|end| &name[..=end]).find(|folder| self.open.contains_key(*folder))?;
        self.open.get_mut(folder)
    }

    fn close(&mut self, entry: LogEntry) {
        let place = self.closed.partition_point(|earlier| earlier.commit < entry.commit);
        self.closed.insert(place, entry);
        if self.closed.len() > self.limit {
            self.closed.pop_front();
        }
    }

    fn into_entries(mut self) -> Vec<LogEntry> {
        for unfinished in std::mem::take(&mut self.open).into_values() {
            self.close(unfinished);
        }
        self.closed.into()
    }
}

/// The last `limit` entries of a holder's journal. An unreadable commit ends the list.
pub(super) async fn read(
    source: &HolderResponse,
    keys: &VaultKeys,
    limit: usize,
) -> Result<Vec<LogEntry>, ServiceError> {
    let origin = commits::origin(&source.holder, keys).await?;
    let start = origin.map(|origin| origin.end).unwrap_or_default();
    let mut log = Log::new(limit);
    commits::visit_after(source, keys, start, |commit, changes| {
        let Some(changes) = changes else {
            log.close(LogEntry { commit, is_unreadable: true, ..LogEntry::default() });
            return ControlFlow::Break(());
        };
        log.add(commit, &changes);
        ControlFlow::Continue(())
    })
    .await?;
    Ok(log.into_entries())
}

#[cfg(test)]
mod tests {
    use iono_vault::Object;

    use super::*;
    use crate::runs::record::tests::{begun, change_of, finished};

    #[test]
    fn a_run_is_one_entry_whether_or_not_it_has_finished() {
        let put = |name: &str| Change::Put(name.parse().unwrap(), Object::empty(0));
        let first = begun("backup/web/", None, 0, 1);
        let second = begun("backup/web/", None, 5, 2);
        let commits = [
            change_of(&first),
            put("backup/web/a"),
            put("backup/website"),
            put("backup/web/deep/b"),
            change_of(&finished(first, 4)),
            change_of(&second),
            Change::Delete("backup/web/a".parse().unwrap()),
            Change::DeletePrefix("backup/web/".parse().unwrap()),
        ];
        let mut log = Log::new(10);
        for (number, change) in (1..).zip(commits) {
            log.add(number, &[change]);
        }
        let summary = |entry: LogEntry| {
            (entry.commit, entry.written, entry.removed, entry.run.map(|run| run.is_finished))
        };
        let entries: Vec<_> = log.into_entries().into_iter().map(summary).collect();
        assert_eq!(
            entries,
            [(3, 1, 0, None), (5, 2, 0, Some(true)), (7, 0, 1, Some(false)), (8, 0, 1, None)]
        );
    }
}
