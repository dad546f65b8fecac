//! Lists the commits that have changed a vault's objects, so that its owner can find the state before a mistake.

use std::collections::VecDeque;
use std::ops::ControlFlow;

use iono_storage_api::Refusal;
use iono_vault::{Change, ObjectName, VaultKeys};
use serde::Serialize;

use super::commits;
use crate::commit::clock;
use crate::holders::Answer;
use crate::versions::is_hidden_version;

/// What one commit did to the objects of buckets.
#[derive(Debug, Clone, Default, Serialize)]
#[non_exhaustive]
pub struct LogEntry {
    /// The commit's number, for [`Moment::Commit`](super::Moment::Commit).
    pub commit: u64,
    /// Its Unix time by its writer's clock, if it tells one.
    pub time: Option<u64>,
    /// The number of objects that it writes. A snapshot of the journal writes all again, with their old times.
    pub written: usize,
    /// The number of objects, earlier versions and whole folders that it removes.
    pub removed: usize,
    /// The first name that it removes, or else the first that it writes.
    pub name: Option<ObjectName>,
    /// It cannot be decrypted or decoded, so no later state can be read.
    pub is_unreadable: bool,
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
        })
    }
}

/// The last `limit` entries of a holder's journal. An unreadable commit ends the list.
pub(super) async fn read(source: &Answer, keys: &VaultKeys, limit: usize) -> Result<Vec<LogEntry>, Refusal> {
    let origin = commits::origin(&source.holder, keys).await?;
    let start = origin.map(|origin| origin.end).unwrap_or_default();
    let mut entries = VecDeque::new();
    commits::visit_after(source, keys, start, |commit, changes| {
        match &changes {
            Some(changes) => entries.extend(LogEntry::of(commit, changes)),
            None => entries.push_back(LogEntry { commit, is_unreadable: true, ..LogEntry::default() }),
        }
        if entries.len() > limit {
            entries.pop_front();
        }
        if changes.is_some() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })
    .await?;
    Ok(entries.into())
}
