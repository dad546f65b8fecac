//! Writes many objects, one after another, with few commits.
//!
//! An object's data is cut into *slices*, which are uploaded to the holders. The object is then *staged*: it exists
//! only once a *commit* names it. The writer collects staged objects and deletions in a *batch*, and commits them
//! together. A *tail* is the end of an object that is too short for a slice of its own, so the tails of a batch share
//! one.
//!
//! A long upload now and then commits its slices as a hidden object, a *checkpoint*, from which it can continue after
//! an interruption. An object with too many slices for one commit lists most of them in further hidden objects, its
//! *continuations*.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy_primitives::B256;
use iono_client::{Error, ErrorKind, Result};
use iono_vault::{Change, ObjectName};
use tokio::io::AsyncRead;
use tokio_util::sync::CancellationToken;

use crate::checkpoints::{Resumed, Run, superseded};
use crate::continuations::{Continuation, MAX_RECORD_SLICES};
use crate::limit::Growth;
use crate::lock::require_unlocked_at;
use crate::stage::Staged;
use crate::vault::Vault;
use crate::write::{Condition, Write, WriteError};

/// A batch is committed when it has so many changes.
const BATCH_CHANGES: usize = 1_000;
/// A batch is committed when its objects have so many slices.
const BATCH_SLICES: usize = 64;
/// A batch is committed when its tails have so many bytes. They share a slice, which must have room for the last one.
const BATCH_TAIL_BYTES: usize = 15 << 20;
/// A batch is committed when its headers have so many bytes. Those of one object can have a third of that.
pub(crate) const BATCH_HEADER_BYTES: usize = 1 << 20;
/// A program that is killed loses about this much of its work.
const COMMIT_INTERVAL: Duration = Duration::from_secs(15);
/// A checkpoint that is due by time has to add at least 1/100 of the object's bytes so far, so that an object of 1 TiB
/// has under a thousand checkpoints.
const MIN_CHECKPOINT_PART: u64 = 100;
/// So many slices always get a checkpoint. They are half of the 16 GiB that a holder takes without a commit.
pub(crate) const MAX_UNCOMMITTED_SLICES: usize = 512;
const TOO_LARGE: &str =
    "an object has at most 1,048,576 slices, which is almost 16 TiB with slices of 16 MiB";

/// Writes objects. They are durable when [`Writer::flush`] has returned. After an error it is dropped.
pub struct Writer {
    vault: Arc<Vault>,
    batch: Batch,
    /// Counts the written bytes. During a long upload it raises the vault's daily spending limit to fit the new rent.
    growth: Growth,
    /// An object with more slices gets continuations.
    max_record_slices: usize,
}

/// An object whose bytes are still to be read.
pub(crate) struct NewObject {
    pub(crate) name: ObjectName,
    pub(crate) headers: BTreeMap<String, String>,
    /// The object's bytes that an earlier upload has stored.
    pub(crate) resumed: Resumed,
}

/// What the writer has taken of an object's data.
pub(crate) struct Taken {
    /// The bytes that were read.
    pub(crate) bytes: u64,
    /// The object's hash. It is `None` if the upload was stopped, and has left only checkpoints.
    pub(crate) hash: Option<B256>,
}

/// The changes since the last commit.
#[derive(Default)]
struct Batch {
    changes: Vec<Pending>,
    slices: usize,
    tail_bytes: usize,
    header_bytes: usize,
    /// When the batch got its first change.
    began_at: Option<Instant>,
}

enum Pending {
    Put(ObjectName, Box<Staged>),
    Delete(ObjectName),
}

impl Batch {
    fn is_due(&self) -> bool {
        self.changes.len() >= BATCH_CHANGES
            || self.slices >= BATCH_SLICES
            || self.tail_bytes >= BATCH_TAIL_BYTES
            || self.header_bytes >= BATCH_HEADER_BYTES
            || self.began_at.is_some_and(|began_at| began_at.elapsed() >= COMMIT_INTERVAL)
    }
}

impl Writer {
    /// Fails at once if the vault's indexer cannot be reached, since no write would succeed.
    pub async fn new(vault: Arc<Vault>) -> Result<Self> {
        let indexer = vault.indexer();
        let (providers, unlocked) =
            tokio::join!(vault.terms.writable_providers(), require_unlocked_at(&indexer));
        providers?;
        // Holders refuse a locked vault in the middle of an upload, which looks like a broken connection.
        unlocked?;
        Ok(Self {
            vault,
            batch: Batch::default(),
            growth: Growth::default(),
            max_record_slices: MAX_RECORD_SLICES,
        })
    }

    /// Lets a test store a few megabytes in the way of an object of terabytes.
    #[doc(hidden)]
    #[must_use]
    pub fn with_max_record_slices(self, max_record_slices: usize) -> Self {
        Self { max_record_slices, ..self }
    }

    /// Adds or replaces an object, and returns its size. `progress` gets the bytes of each block.
    pub async fn put(
        &mut self,
        name: ObjectName,
        data: impl AsyncRead + Unpin,
        progress: &(dyn Fn(u64) + Sync),
    ) -> Result<u64> {
        if name.key().is_empty() {
            return Err(Error::new(ErrorKind::Usage, format!("`{name}` has no key")));
        }
        let object = NewObject { name: name.clone(), headers: BTreeMap::new(), resumed: Resumed::default() };
        let taken = self.put_until(object, data, progress, &CancellationToken::new()).await;
        Ok(taken.map_err(|failure| failure.of_object(&name))?.bytes)
    }

    /// [`Writer::put`], which ends with a checkpoint if `stop` is cancelled. The writer stays usable if the data cannot be
    /// read or is too large.
    pub(crate) async fn put_until(
        &mut self,
        object: NewObject,
        mut data: impl AsyncRead + Unpin,
        progress: &(dyn Fn(u64) + Sync),
        stop: &CancellationToken,
    ) -> Result<Taken, WriteError> {
        let NewObject { name, headers, resumed } = object;
        let vault = Arc::clone(&self.vault);
        let resumed_bytes = resumed.bytes();
        // `run` gives this upload's checkpoints their names.
        let run = Run::new(&name, resumed_bytes);
        let mut checkpoints = resumed.used;
        let mut checkpoint_at = Instant::now();
        let max_uncut_slices = MAX_UNCOMMITTED_SLICES.min(self.max_record_slices);
        let mut staging = vault.stager.begin(None);
        while staging.add_slice(&mut data, progress).await? {
            let bytes = staging.plain_bytes();
            if resumed_bytes + bytes > vault.stager.max_object_bytes() {
                return Err(WriteError::TooLarge(TOO_LARGE));
            }

            // A checkpoint commits the slices since the last one, which are the "uncut" ones.
            let is_stopped = stop.is_cancelled();
            let is_due =
                is_checkpoint_due(checkpoint_at.elapsed(), staging.uncut_bytes(), resumed_bytes + bytes);
            let is_full = staging.uncut_slices() >= max_uncut_slices;
            if is_stopped || is_due || is_full {
                // Failed uploads of this object leave checkpoints behind. Those older than a day are deleted.
                for old in superseded(&vault, &name, &checkpoints).await? {
                    self.delete(old).await?;
                }
                let checkpoint = run.name_after(bytes);
                self.add_object(checkpoint.clone(), staging.cut().await?).await?;
                self.flush().await?;
                checkpoints.push(checkpoint);
                checkpoint_at = Instant::now();
            }
            if is_stopped {
                return Ok(Taken { bytes, hash: None });
            }
        }

        let bytes = staging.plain_bytes();
        let mut staged = staging.finish(resumed.parts);
        staged.object.headers = headers;
        let hash = staged.object.hash;
        let continuations = staged.split_off_continuations(self.max_record_slices);
        if continuations.is_empty() {
            self.add_object(name, staged).await?;
        } else {
            // Continuations have only slices that checkpoints have committed.
            let first_checkpoint = checkpoints.remove(0);
            self.commit_large_object(name, staged, continuations, first_checkpoint).await?;
        }
        // The checkpoints are deleted after the object is added. In the other order, their slices would be unused and
        // get freed.
        for checkpoint in checkpoints {
            self.delete(checkpoint).await?;
        }
        Ok(Taken { bytes, hash: Some(hash) })
    }

    /// Commits an object's continuations, and then the object. Until the object exists, only the upload's first
    /// checkpoint keeps the continuations from being removed as leftovers. The object's commit deletes that checkpoint,
    /// so that no later upload resumes from it and takes the same first slice, the *anchor*, for its own.
    async fn commit_large_object(
        &mut self,
        name: ObjectName,
        staged: Staged,
        continuations: Vec<Continuation>,
        first_checkpoint: ObjectName,
    ) -> Result<(), WriteError> {
        self.flush().await?;
        for Continuation { name, record } in continuations {
            self.vault.commit(&[], &[Change::Put(name, record)]).await?;
        }
        self.growth.add(staged.object.size());
        let mut write = Write::default();
        write.require(Condition::Exists(first_checkpoint.clone()));
        write.put(name, staged).await?;
        write.change(Change::Delete(first_checkpoint));
        match self.vault.write(write).await {
            // Another upload to this name has finished with the same checkpoints.
            Err(WriteError::Unmet(_)) => Err(WriteError::Freed),
            written => written,
        }
    }

    /// Removes an object, if it is there.
    pub async fn delete(&mut self, name: ObjectName) -> Result<()> {
        self.add(Pending::Delete(name)).await
    }

    /// Returns when all changes so far are durable.
    pub async fn flush(&mut self) -> Result<()> {
        if self.batch.changes.is_empty() {
            return Ok(());
        }
        let mut write = Write::default();
        // The batch may take several commits, in its order, if one cannot hold it.
        write.allow_division();
        for change in std::mem::take(&mut self.batch).changes {
            match change {
                Pending::Put(name, staged) => write.put(name, *staged).await?,
                Pending::Delete(name) => write.change(Change::Delete(name)),
            }
        }
        self.vault.write(write).await?;
        self.growth.fit_if_due(&self.vault).await;
        Ok(())
    }

    /// Adds a staged object to the batch, and commits the batch if it is due.
    async fn add_object(&mut self, name: ObjectName, mut staged: Staged) -> Result<()> {
        // Writers that keep memory while they wait for more could block each other. The batch has its own limit.
        let tail_bytes = staged.release_tail_memory();
        // The record of a large object leaves no room in its commit for a batch of others.
        if staged.slice_count() >= BATCH_SLICES {
            self.flush().await?;
        }
        self.batch.tail_bytes += tail_bytes;
        self.batch.header_bytes += header_bytes(&staged.object.headers);
        self.batch.slices += staged.slice_count();
        self.growth.add(staged.object.size());
        self.add(Pending::Put(name, Box::new(staged))).await
    }

    async fn add(&mut self, change: Pending) -> Result<()> {
        self.batch.changes.push(change);
        self.batch.began_at.get_or_insert_with(Instant::now);
        if self.batch.is_due() { self.flush().await } else { Ok(()) }
    }
}

pub(crate) fn header_bytes(headers: &BTreeMap<String, String>) -> usize {
    headers.iter().map(|(name, value)| name.len() + value.len()).sum()
}

/// Whether time and progress call for a checkpoint. `new_bytes` came since the last one, and `all_bytes` since the
/// start of the object.
fn is_checkpoint_due(since_last: Duration, new_bytes: u64, all_bytes: u64) -> bool {
    since_last >= COMMIT_INTERVAL && new_bytes >= all_bytes / MIN_CHECKPOINT_PART
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_upload_of_a_tebibyte_has_few_checkpoints() {
        let slice_bytes = 16 << 20;
        let mut checkpoints = 0;
        let mut new_bytes = 0;
        for slices in 1..=65_536 {
            new_bytes += slice_bytes;
            if is_checkpoint_due(COMMIT_INTERVAL, new_bytes, slices * slice_bytes) {
                checkpoints += 1;
                new_bytes = 0;
            }
        }
        assert!((500..1_000).contains(&checkpoints), "{checkpoints}");
        assert!(!is_checkpoint_due(COMMIT_INTERVAL / 2, slice_bytes, slice_bytes), "a quick upload has none");
    }
}
