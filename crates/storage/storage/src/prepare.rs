//! Decides which writes continue the journal, and which slices that adds and frees.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use alloy::primitives::B256;
use iono_storage_api::Refusal;
use iono_vault::{Change, Commit, Signed, Slice, encode};
use sqlx::{Row as _, SqliteConnection};

use crate::database::{self, Cell, with_rows};
use crate::draft::{Draft, names_in};
use crate::index::head;
use crate::vault::Vault;
use crate::write::{Condition, Write, WriteError};

/// Of a root in a commit.
const ROOT_BYTES: usize = 33;

pub(crate) struct Prepared {
    /// For each write.
    pub(crate) outcomes: Vec<Result<(), WriteError>>,
    pub(crate) draft: Draft,
    /// `None` if there is nothing to change or free.
    pub(crate) commit: Option<Signed<Commit>>,
    pub(crate) added: Vec<Slice>,
}

/// The slices that the journal has added, with their used bytes; `None` once they are freed.
type Known = HashMap<B256, Option<i64>>;

impl Vault {
    /// Works on the index's head, and changes nothing.
    pub(crate) async fn prepare(&self, writes: &[Write]) -> Result<Prepared, Refusal> {
        let mut reading = self.index.pool.begin().await?;
        let mut draft = Draft::new(Arc::clone(&self.keys), head(&mut *reading).await?);
        let (mut names, mut named, mut known) = (Vec::new(), Vec::new(), Known::new());
        for write in writes {
            names.extend(names_in(&write.changes));
            names.extend(write.conditions.iter().map(|condition| condition.name().to_string()));
            named.extend(roots_in(&write.changes));
        }
        draft.load(&mut reading, names).await?;
        look_up(&mut reading, &named, &mut known).await?;

        let (mut outcomes, mut changes, mut new) = (Vec::new(), Vec::new(), BTreeMap::new());
        for write in writes {
            let own: HashSet<B256> = write.added.iter().map(|slice| slice.piece.root).collect();
            let is_kept = |root: &B256| known.get(root).map_or(own.contains(root), Option::is_some);
            let are_kept = roots_in(&write.changes).iter().all(is_kept);
            outcomes.push(match unmet(&draft, &mut reading, &write.conditions).await? {
                Some(condition) => Err(WriteError::Unmet(condition)),
                None if !are_kept => Err(WriteError::Freed),
                None => {
                    draft.change(&mut reading, &write.changes).await?;
                    changes.extend(write.changes.iter().cloned());
                    new.extend(write.added.iter().map(|slice| (slice.piece.root, slice)));
                    Ok(())
                }
            });
        }
        // A slice that nothing uses is left out, and expires.
        new.retain(|root, _| {
            !known.contains_key(root) && draft.growth.get(root).is_some_and(|bytes| *bytes > 0)
        });
        let added: Vec<Slice> = new.into_values().cloned().collect();
        let room = Commit::MAX_BYTES.saturating_sub(encode(&(&changes, &added)).len() + 1_024) / ROOT_BYTES;
        let freed = unused(&draft, &mut reading, known, room).await?;
        reading.rollback().await?;

        let mut commit = None;
        if !changes.is_empty() || !freed.is_empty() {
            let signed = Commit::sign(&self.keys, draft.base, (added.clone(), freed), &changes);
            let (checked, after) = signed.check(&self.keys.signing.public())?;
            draft.close(checked, after);
            commit = Some(signed);
        }
        Ok(Prepared { outcomes, draft, commit, added })
    }
}

impl Condition {
    fn name(&self) -> &iono_vault::ObjectName {
        let (Self::Exists(name)
        | Self::Absent(name)
        | Self::Empty(name)
        | Self::Matches(name, _)
        | Self::Differs(name, _)) = self;
        name
    }
}

async fn unmet(
    draft: &Draft,
    reading: &mut SqliteConnection,
    conditions: &[Condition],
) -> Result<Option<Condition>, Refusal> {
    for condition in conditions {
        let etag = draft.object(condition.name()).map(|object| &object.etag);
        let holds = match condition {
            Condition::Exists(_) => etag.is_some(),
            Condition::Absent(_) => etag.is_none(),
            Condition::Matches(_, wanted) => etag == Some(wanted),
            Condition::Differs(_, unwanted) => etag != Some(unwanted),
            Condition::Empty(prefix) => draft.names(reading, &prefix.to_string(), 1).await?.is_empty(),
        };
        if !holds {
            return Ok(Some(condition.clone()));
        }
    }
    Ok(None)
}

/// The slices that objects use after these changes.
fn roots_in(changes: &[Change]) -> Vec<B256> {
    let mut roots = Vec::new();
    for change in changes {
        match change {
            Change::Put(_, object) => roots.extend(object.roots()),
            Change::Move(copied) => roots.push(copied.to),
            Change::Delete(_) | Change::DeletePrefix(_) => {}
        }
    }
    roots
}

async fn look_up(reading: &mut SqliteConnection, roots: &[B256], known: &mut Known) -> Result<(), Refusal> {
    let roots: HashSet<&B256> = roots.iter().filter(|root| !known.contains_key(*root)).collect();
    let roots: Vec<_> = roots.into_iter().map(|root| [Cell::blob(root)]).collect();
    let select = "SELECT root, IIF(is_freed, NULL, used) FROM slices WHERE root IN (ROWS)";
    for row in with_rows(reading, select, roots).await? {
        known.insert(database::hash(row.try_get(0)?)?, row.try_get(1)?);
    }
    Ok(())
}

/// At most `room` slices that nothing uses after the draft. The rest goes with later commits.
async fn unused(
    draft: &Draft,
    reading: &mut SqliteConnection,
    mut known: Known,
    room: usize,
) -> Result<Vec<B256>, Refusal> {
    let shrunk: Vec<B256> =
        draft.growth.iter().filter(|(_, bytes)| **bytes < 0).map(|(root, _)| *root).collect();
    look_up(reading, &shrunk, &mut known).await?;
    let left = sqlx::query_scalar(
        "SELECT root FROM slices WHERE is_freed = 0 AND used * 2 <= size AND used = 0 LIMIT ?",
    );
    let left: Vec<Vec<u8>> = left.bind(room as i64).fetch_all(reading).await?;
    for root in left {
        known.insert(database::hash(&root)?, Some(0));
    }
    known.retain(|root, used| *used == Some(-draft.growth.get(root).copied().unwrap_or(0)));
    Ok(known.into_keys().take(room).collect())
}
