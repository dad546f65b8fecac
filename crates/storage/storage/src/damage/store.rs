//! The file in which a machine counts what each commit removes and overwrites.
//!
//! Commits that follow each other closely are judged together, as a burst. The last commit before a burst is its
//! baseline, and [`Watch`] decides whether the burst has lost too much of that state.
//!
//! The file is a SQLite database. Its table `objects` has each object's size, a fingerprint of its content, and the
//! commit that wrote it (`written_by`). Its table `watch` has the [`Watch`] as JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use iono_database::sqlite::{self, begin_write};
use iono_database::{OpenError, Schema, integer};
use iono_storage_api::{Code, ServiceError};
use iono_vault::{Change, Commit, Head, Object, Signed, VaultKeys};
use sqlx::{Row as _, SqliteConnection, SqliteExecutor, SqlitePool};

use super::watch::{CountsByFolder, Effect, Watch};
use crate::commit::clock;
use crate::database::{self, Cell, end_of, with_rows};
use crate::runs::Run;
use crate::stage::now;

pub(super) const FILE_NAME: &str = "changes.db";
const SCHEMA: Schema = Schema { first_version: 1, create: &[include_str!("schema.sql")], migrations: &[] };

/// What has come of a page of commits.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Progress {
    Advanced,
    /// No further commit can be read.
    Finished,
    /// The commits do not continue those that were counted.
    OtherJournal,
}

/// What is kept of an object.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Content {
    size: i64,
    /// A digest of the content. It follows from the ETag, so it stays the same if a file is only sent again.
    fingerprint: i64,
}

impl Content {
    fn of(object: &Object) -> Self {
        let mut first_bytes = [0; 8];
        blake3::Hasher::new().update(object.etag.as_bytes()).finalize_xof().fill(&mut first_bytes);
        let size = object.parts.iter().fold(0, |sum: u64, part| sum.saturating_add(part.size));
        Self { size: integer(size), fingerprint: i64::from_le_bytes(first_bytes) }
    }
}

/// The content that each name gets. `None` removes its object.
type Edits = BTreeMap<String, Option<Content>>;

pub(super) struct Store {
    pool: SqlitePool,
}

impl Store {
    pub(super) async fn open(path: &Path) -> Result<Self, OpenError> {
        Ok(Self { pool: sqlite::open(path, database::OPTIONS, SCHEMA).await? })
    }

    pub(super) async fn head(&self) -> Result<Head, ServiceError> {
        Ok(read(&self.pool).await?.head)
    }

    /// Saves a change of the watch, and returns the result.
    pub(super) async fn change(&self, change: impl FnOnce(&mut Watch)) -> Result<Watch, ServiceError> {
        let mut writing = begin_write(&self.pool).await?;
        let mut watch = read(&mut *writing).await?;
        change(&mut watch);
        save(&mut writing, &watch).await?;
        writing.commit().await?;
        Ok(watch)
    }

    /// Forgets all objects, and expects the commit after `base` next.
    pub(super) async fn begin_at(&self, base: Head) -> Result<(), ServiceError> {
        let mut writing = begin_write(&self.pool).await?;
        let watch = read(&mut *writing).await?.restarted_at(base);
        sqlx::query("DELETE FROM objects").execute(&mut *writing).await?;
        save(&mut writing, &watch).await?;
        Ok(writing.commit().await?)
    }

    /// Counts those of the commits that are new. Another command may have counted some meanwhile.
    pub(super) async fn apply(
        &self,
        page: &[Signed<Commit>],
        keys: &VaultKeys,
    ) -> Result<Progress, ServiceError> {
        let mut writing = begin_write(&self.pool).await?;
        let mut watch = read(&mut *writing).await?;
        let mut progress = Progress::OtherJournal;
        for signed in page {
            let (commit, head) = signed.check(&keys.signing.public())?;
            // Another command has counted this commit, so the page belongs to the same journal.
            if head == watch.head {
                progress = Progress::Advanced;
            }
            if commit.previous != watch.head {
                continue;
            }
            let Ok(changes) = commit.changes(keys) else {
                watch.note_unreadable(now());
                progress = Progress::Finished;
                break;
            };
            count(&mut writing, &mut watch, head, &changes).await?;
            progress = Progress::Advanced;
        }
        save(&mut writing, &watch).await?;
        writing.commit().await?;
        Ok(progress)
    }
}

/// Applies one commit to the table of objects, and gives its effect to the watch. The vault's internal objects, which
/// have no bucket, do not count.
async fn count(
    writing: &mut SqliteConnection,
    watch: &mut Watch,
    head: Head,
    changes: &[Change],
) -> Result<(), ServiceError> {
    watch.begin_commit(clock::time_of(changes), Run::of_commit(changes).as_ref(), now());
    let mut counter = Counter {
        writing,
        commit: head.number,
        baseline: watch.baseline(),
        backups: &watch.backups,
        backups_with_removals: BTreeSet::new(),
        effect: Effect::default(),
    };
    let mut edits = Edits::new();
    for change in changes {
        match change {
            Change::Put(name, object) if !name.bucket().is_empty() => {
                edits.insert(name.to_string(), Some(Content::of(object)));
            }
            Change::Delete(name) if !name.bucket().is_empty() => {
                edits.insert(name.to_string(), None);
            }
            Change::DeletePrefix(prefix) => {
                // The earlier changes may have written below the prefix, so they are made first.
                counter.edit(std::mem::take(&mut edits)).await?;
                counter.remove_below(&prefix.to_string()).await?;
            }
            Change::Put(..) | Change::Delete(_) | Change::Move(_) => {}
        }
    }
    counter.edit(edits).await?;
    counter.note_emptied_backups().await?;
    let effect = counter.effect;
    watch.end_commit(head, effect);
    Ok(())
}

/// Makes the changes of one commit, and adds up their effect.
struct Counter<'a> {
    writing: &'a mut SqliteConnection,
    commit: u64,
    /// Only objects from this commit or an earlier one count as lost, so that one busy name counts once.
    baseline: u64,
    /// The folders with regular backups, whose losses are also counted apart.
    backups: &'a CountsByFolder,
    /// Those of them from which the commit has removed a file.
    backups_with_removals: BTreeSet<String>,
    effect: Effect,
}

impl Counter<'_> {
    /// Makes the edits in the table of objects, and counts what they lose and add.
    async fn edit(&mut self, mut edits: Edits) -> Result<(), ServiceError> {
        let removed = self.count_old_contents(&mut edits).await?;
        let written = self.count_new_contents(edits);
        with_rows(self.writing, "DELETE FROM objects WHERE name IN (ROWS)", removed).await?;
        with_rows(self.writing, "INSERT OR REPLACE INTO objects ROWS", written).await?;
        Ok(())
    }

    /// Counts the contents that the edits remove or overwrite, and drops the edits that change nothing. Returns the
    /// names of the rows to delete.
    async fn count_old_contents(&mut self, edits: &mut Edits) -> Result<Vec<[Cell; 1]>, ServiceError> {
        let names = edits.keys().map(|name| [Cell::blob(name)]).collect();
        let select = "SELECT name, size, content, written_by FROM objects WHERE name IN (ROWS)";
        let mut removed = Vec::new();
        for row in with_rows(self.writing, select, names).await? {
            let name = database::text(row.try_get(0)?)?;
            let old = Content { size: row.try_get(1)?, fingerprint: row.try_get(2)? };
            let written_by: u64 = row.try_get(3)?;
            let lost_of_baseline = u64::from(written_by <= self.baseline);
            match edits.get(&name).copied().flatten() {
                // The same content is no change. A snapshot of the journal writes every object again in this way.
                Some(new) if new == old => {
                    edits.remove(&name);
                    continue;
                }
                Some(_) => self.effect.overwritten += lost_of_baseline,
                None => {
                    self.effect.removed += lost_of_baseline;
                    removed.push([Cell::blob(&name)]);
                    if !name.ends_with('/') {
                        self.backups_with_removals.extend(backups_around(&name, self.backups));
                    }
                }
            }
            self.effect.gone.add(1, old.size.unsigned_abs());
            self.count_in_backups(&name, lost_of_baseline);
        }
        Ok(removed)
    }

    /// Counts the contents that the edits write, and returns their rows for the table of objects.
    fn count_new_contents(&mut self, edits: Edits) -> Vec<[Cell; 4]> {
        let mut written = Vec::new();
        for (name, content) in edits {
            let Some(Content { size, fingerprint }) = content else { continue };
            self.effect.new.add(1, size.unsigned_abs());
            let commit = Cell::Integer(integer(self.commit));
            written.push([Cell::blob(name), Cell::Integer(size), Cell::Integer(fingerprint), commit]);
        }
        written
    }

    /// Counts lost objects for each regular backup in which this name lies.
    fn count_in_backups(&mut self, name: &str, lost: u64) {
        for folder in backups_around(name, self.backups) {
            *self.effect.lost_by_folder.entry(folder).or_default() += lost;
        }
    }

    /// Notes the regular backups whose last file the commit has taken. A recursive removal names each object, so only
    /// what is left tells that.
    async fn note_emptied_backups(&mut self) -> Result<(), ServiceError> {
        for folder in std::mem::take(&mut self.backups_with_removals) {
            // The name of a folder's marker ends with a slash.
            let has_file: bool = sqlx::query_scalar(
                "SELECT EXISTS (SELECT 1 FROM objects WHERE name >= ? AND name < ? AND substr(name, -1) != x'2f')",
            )
            .bind(folder.as_bytes())
            .bind(end_of(&folder))
            .fetch_one(&mut *self.writing)
            .await?;
            if !has_file {
                self.effect.emptied_backups.push(folder);
            }
        }
        Ok(())
    }

    /// Removes all objects whose names begin with the prefix, and counts them.
    async fn remove_below(&mut self, prefix: &str) -> Result<(), ServiceError> {
        let (objects, bytes, of_baseline): (u64, f64, u64) = sqlx::query_as(
            "SELECT COUNT(*), TOTAL(size), COUNT(NULLIF(written_by <= ?, 0)) FROM objects WHERE name >= ? AND name < ?",
        )
        .bind(integer(self.baseline))
        .bind(prefix.as_bytes())
        .bind(end_of(prefix))
        .fetch_one(&mut *self.writing)
        .await?;
        self.effect.gone.add(objects, bytes as u64);
        self.effect.removed += of_baseline;
        self.count_in_backups(prefix, of_baseline);
        if objects > 0 {
            let backups_below = self.backups.keys().filter(|folder| folder.starts_with(prefix));
            self.backups_with_removals.extend(backups_below.cloned());
            self.backups_with_removals.extend(backups_around(prefix, self.backups));
        }
        sqlx::query("DELETE FROM objects WHERE name >= ? AND name < ?")
            .bind(prefix.as_bytes())
            .bind(end_of(prefix))
            .execute(&mut *self.writing)
            .await?;
        Ok(())
    }
}

/// The regular backups in which a name lies.
fn backups_around(name: &str, backups: &CountsByFolder) -> impl Iterator<Item = String> {
    let folders = name.match_indices('/').map(|(end, _)| &name[..=end]);
    folders.filter(|folder| backups.contains_key(*folder)).map(str::to_owned)
}

async fn read(database: impl SqliteExecutor<'_>) -> Result<Watch, ServiceError> {
    let json: Option<String> = sqlx::query_scalar("SELECT json FROM watch").fetch_optional(database).await?;
    let Some(json) = json else { return Ok(Watch::default()) };
    serde_json::from_str(&json)
        .map_err(|_| Code::Unavailable.because(format_args!("{FILE_NAME} in the cache is damaged")))
}

async fn save(writing: &mut SqliteConnection, watch: &Watch) -> Result<(), ServiceError> {
    let json = serde_json::to_string(watch).expect("a watch has only numbers and text");
    sqlx::query("INSERT OR REPLACE INTO watch VALUES (1, ?)").bind(json).execute(writing).await?;
    Ok(())
}

#[cfg(test)]
mod tests;
