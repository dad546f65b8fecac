//! Copies of a database at every 256th write. Nodes with the same writes have the same bytes.
//!
//! A node that is behind can restore such a *checkpoint* instead of applying all earlier writes. A *position* says how
//! far a database has come: the number of its writes, and a hash over them.

use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use iono_runner_api::{CHECKPOINT_WRITES, Checkpoint, Position};
use parking_lot::Mutex;
use rusqlite::backup::{Backup, StepResult};
use rusqlite::{Connection, OpenFlags};

use super::journal;
use crate::files::{describe, publish, remove_others};

/// The number of checkpoints that are kept.
const KEPT: usize = 2;
/// The name of the file that lists the checkpoints.
const LIST: &str = "list";

// The fields in SQLite's header that depend on a file's history. Each has four bytes. A checkpoint has zeros there, so
// that it has the same hash on all nodes.
const CHANGE_COUNTER_OFFSET: u64 = 24;
const VERSION_VALID_FOR_OFFSET: u64 = 92;
const SQLITE_VERSION_OFFSET: u64 = 96;

pub(super) struct Checkpoints {
    folder: PathBuf,
    /// The checkpoints that are kept, the newer one first.
    kept: Mutex<Vec<Checkpoint>>,
}

impl Checkpoints {
    pub(super) fn open(folder: PathBuf) -> anyhow::Result<Self> {
        fs::create_dir_all(&folder)?;
        let kept = fs::read(folder.join(LIST)).ok().and_then(|bytes| postcard::from_bytes(&bytes).ok());
        Ok(Self { folder, kept: Mutex::new(kept.unwrap_or_default()) })
    }

    pub(super) fn list(&self) -> Vec<Checkpoint> {
        self.kept.lock().clone()
    }

    pub(super) fn path(&self, hash: &str) -> PathBuf {
        self.folder.join(hash)
    }

    /// Drops the checkpoints that are not in this database's past, as after a restore.
    pub(super) fn drop_foreign(&self, database: &Connection) -> anyhow::Result<()> {
        let mut kept = Vec::new();
        for checkpoint in self.list() {
            if self.path(&checkpoint.file.hash).exists()
                && journal::answer(database, &checkpoint.position)?.is_some()
            {
                kept.push(checkpoint);
            }
        }
        self.keep(kept)
    }

    /// Saves the database, which is at this position, if a checkpoint is due and does not exist.
    pub(super) fn save_if_due(&self, database: &Connection, position: Position) -> anyhow::Result<()> {
        if position.count == 0 || !position.count.is_multiple_of(CHECKPOINT_WRITES) {
            return Ok(());
        }
        let mut kept = self.list();
        if kept.first().is_some_and(|newest| newest.position == position) {
            return Ok(());
        }
        let part = self.folder.join("new.part");
        copy(database, &part).context("cannot save a checkpoint; check the lease's disk")?;
        let file = describe(&part)?;
        publish(&part, &self.path(&file.hash))?;
        kept.insert(0, Checkpoint { position, file });
        kept.truncate(KEPT);
        self.keep(kept)
    }

    fn keep(&self, kept: Vec<Checkpoint>) -> anyhow::Result<()> {
        if kept != self.list() {
            iono_files::replace(&self.folder.join(LIST), iono_files::OWNER_ONLY, &postcard::to_vec(&kept)?)?;
            self.kept.lock().clone_from(&kept);
        }
        let is_kept = |name: &str| name == LIST || kept.iter().any(|checkpoint| checkpoint.file.hash == name);
        Ok(remove_others(&self.folder, is_kept)?)
    }
}

/// Copies a database into a file. Copies page by page, so that a restored database goes on exactly as the original.
fn copy(database: &Connection, path: &Path) -> anyhow::Result<()> {
    let file = fs::File::create(path)?;
    let mut copy = Connection::open(path)?;
    copy.execute_batch("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF")?;
    ensure!(Backup::new(database, &mut copy)?.step(-1)? == StepResult::Done, "the database is locked");
    drop(copy);
    for offset in [CHANGE_COUNTER_OFFSET, VERSION_VALID_FOR_OFFSET, SQLITE_VERSION_OFFSET] {
        file.write_all_at(&[0; 4], offset)?;
    }
    Ok(())
}

/// The position in a checkpoint's file. Reading it creates no other files.
pub(super) fn position_of(path: &Path) -> rusqlite::Result<Position> {
    let escaped: String = path.as_os_str().as_bytes().iter().map(|byte| format!("%{byte:02x}")).collect();
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_URI;
    journal::position(&Connection::open_with_flags(format!("file:{escaped}?immutable=1"), flags)?)
}
