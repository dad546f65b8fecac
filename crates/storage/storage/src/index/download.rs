//! Replaces the index, this machine's SQLite copy of the vault's state, by what a snapshot states. A snapshot is a run
//! of commits, from after its `base` up to its `end`, that state all slices and objects again.
//!
//! Other processes read the index, and a part of a snapshot is no state of the vault. So the commits wait in a file until
//! all have come, and enter the index in one transaction that does not wait for the network.

use std::fs::File;
use std::io::Write as _;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;

use iono_database::integer;
use iono_database::sqlite::begin_write;
use iono_storage_api::{Code, Holder, ServiceError};
use iono_vault::{Commit, Head, Signed, Snapshot, decode, encode};
use sqlx::SqliteConnection;

use super::{CheckedCommit, Index, head};
use crate::database::{Cell, with_rows};

/// The commits of a snapshot that have come so far.
pub(crate) struct Download<'a> {
    index: &'a Index,
    snapshot: Snapshot,
    /// The last commit that has come.
    reached: Head,
    /// The temporary file in which the commits wait.
    file: File,
    /// Where each page of commits is in the file.
    pages: Vec<Range<u64>>,
}

impl<'a> Download<'a> {
    /// Reads a snapshot's commits from a holder, and puts them into the index.
    pub(crate) async fn fetch(
        index: &'a Index,
        holder: &Holder,
        snapshot: Snapshot,
    ) -> Result<(), ServiceError> {
        let mut download = Self::begin(index, snapshot)?;
        while let Some(after) = download.missing_after() {
            // The holder has announced these commits, so the code that it chose for a refusal is dropped.
            let commits = holder.commits(after).await.map_err(|error| Code::Unavailable.because(error))?;
            download.add(&commits)?;
        }
        download.install().await
    }

    pub(crate) fn begin(index: &'a Index, snapshot: Snapshot) -> Result<Self, ServiceError> {
        // The cache's folder may have been deleted while this process has the index open.
        let file = tempfile::tempfile_in(&index.folder).or_else(|_| tempfile::tempfile())?;
        Ok(Self { index, snapshot, reached: snapshot.base, file, pages: Vec::new() })
    }

    /// The number after which commits are still missing, or `None` if the snapshot is complete.
    pub(crate) fn missing_after(&self) -> Option<u64> {
        (self.reached != self.snapshot.end).then_some(self.reached.number)
    }

    /// Takes the next page of the journal, as far as it belongs to the snapshot.
    pub(crate) fn add(&mut self, commits: &[Signed<Commit>]) -> Result<(), ServiceError> {
        let missing = self.snapshot.end.number.saturating_sub(self.reached.number);
        let page = self.index.check(&commits[..commits.len().min(missing as usize)])?;
        let continues = page.first().is_some_and(|first| first.commit.previous == self.reached);
        let Some(last) = page.last().filter(|_| continues) else {
            return Err(Code::Invalid.because("it lacks commits of the snapshot"));
        };
        let bytes = encode(&page);
        self.file.write_all(&bytes)?;
        let start = self.pages.last().map_or(0, |range| range.end);
        self.pages.push(start..start + bytes.len() as u64);
        self.reached = last.head;
        Ok(())
    }

    /// Puts the complete snapshot into the index, unless another process has got that far meanwhile.
    pub(crate) async fn install(self) -> Result<(), ServiceError> {
        let mut writing = begin_write(&self.index.pool).await?;
        if head(&mut *writing).await?.number >= self.snapshot.base.number {
            return Ok(());
        }
        restart_at(&mut writing, self.snapshot.base).await?;
        // A write between the snapshot's commits can use a slice that is stated later, so all slices come first.
        for range in &self.pages {
            add_slices(&mut writing, self.read(range)?).await?;
        }
        for range in &self.pages {
            self.index.replay(&mut writing, self.read(range)?).await?;
        }
        Ok(writing.commit().await?)
    }

    fn read(&self, range: &Range<u64>) -> Result<Vec<CheckedCommit>, ServiceError> {
        let mut bytes = vec![0; (range.end - range.start) as usize];
        self.file.read_exact_at(&mut bytes, range.start)?;
        Ok(decode(&bytes)?)
    }
}

/// Adds the slices of these commits with no used bytes yet. One that the index has already is no longer freed.
async fn add_slices(writing: &mut SqliteConnection, page: Vec<CheckedCommit>) -> Result<(), ServiceError> {
    let mut rows = Vec::new();
    for checked in page {
        for slice in checked.commit.added {
            let root = Cell::blob(slice.piece.root);
            let size = Cell::Integer(slice.piece.size.into());
            let used_bytes = Cell::Integer(0);
            rows.push([root, size, used_bytes, Cell::Blob(encode(&slice))]);
        }
    }
    let add = "INSERT INTO slices (root, size, used, record) ROWS ON CONFLICT DO UPDATE SET is_freed = 0";
    with_rows(writing, add, rows).await?;
    Ok(())
}

/// Empties the index, and has its journal end at `base`. Slices stay as freed ones, so that a read can finish.
async fn restart_at(writing: &mut SqliteConnection, base: Head) -> Result<(), ServiceError> {
    for statement in [
        "DELETE FROM objects",
        "DELETE FROM users",
        "DELETE FROM commits",
        "DELETE FROM replayed",
        "UPDATE slices SET is_freed = 1, used = 0",
    ] {
        sqlx::query(statement).execute(&mut *writing).await?;
    }
    let number = integer(base.number);
    sqlx::query("INSERT INTO commits VALUES (?, ?)")
        .bind(number)
        .bind(&base.hash[..])
        .execute(&mut *writing)
        .await?;
    sqlx::query("REPLACE INTO snapshot VALUES (0, ?, NULL)").bind(number).execute(writing).await?;
    Ok(())
}
