//! SQLite: one file with a write-ahead log. Writers wait for each other at BEGIN IMMEDIATE instead of failing
//! later.

use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};
use std::time::Duration;

use alloy::primitives::Address;
use async_trait::async_trait;
use parking_lot::Mutex;
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqlitePoolOptions, SqliteSynchronous};
use sqlx::{Connection as _, SqlitePool};

use crate::model::{Batch, BlockRef, Change, Document, Intent, LogQuery, StoredLog};
use crate::sql::{IntentRow, ROWS_PER_INSERT, implement_store, migrator, to_document, to_i64, to_intent};
use crate::{Store, StoreError};

/// How long a writer waits for another.
const BUSY_TIMEOUT: Duration = Duration::from_secs(10);
/// Unused connections are closed after this time.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// Size of the write-ahead log, in pages of 4 KiB, at which the connection without sync writes a checkpoint. That
/// waits for the disk and would slow down a long back-fill, so it is rare; the other connections use SQLite's
/// default of 1,000.
const CHECKPOINT_PAGES: u32 = 8_192;

/// Name and SQL of each migration, in order.
const MIGRATIONS: [(&str, &str); 1] = [("init", include_str!("../migrations/sqlite/0001_init.sql"))];

pub(crate) struct Sqlite {
    pool: SqlitePool,
    /// One connection whose commits do not wait for the disk, for data that can be read again from the chain.
    unsynced: SqlitePool,
    /// The file that is locked to claim the database; `None` for one in memory.
    lock: Option<PathBuf>,
    claim: Mutex<Option<File>>,
}

impl Sqlite {
    pub(crate) async fn open(path: &str) -> Result<Self, StoreError> {
        let memory = path == ":memory:";
        let mut options =
            SqliteConnectOptions::new().busy_timeout(BUSY_TIMEOUT).synchronous(SqliteSynchronous::Full);
        options = if memory {
            options.in_memory(true)
        } else {
            if let Some(folder) = Path::new(path).parent().filter(|folder| !folder.as_os_str().is_empty()) {
                std::fs::create_dir_all(folder).map_err(|error| StoreError::Database(error.into()))?;
            }
            options.filename(path).create_if_missing(true).journal_mode(SqliteJournalMode::Wal)
        };
        let (pool, unsynced) = if memory {
            // One connection, since each would have a separate database.
            let one = SqlitePoolOptions::new().max_connections(1).min_connections(1);
            let pool = one.idle_timeout(None).max_lifetime(None).connect_with(options).await?;
            (pool.clone(), pool)
        } else {
            let pool = connections(4).max_lifetime(None).connect_with(options.clone()).await?;
            let options = options.synchronous(SqliteSynchronous::Normal);
            let options = options.pragma("wal_autocheckpoint", CHECKPOINT_PAGES.to_string());
            (pool, connections(1).connect_lazy_with(options))
        };
        migrator(&MIGRATIONS).run(&pool).await?;
        let lock = (!memory).then(|| PathBuf::from(format!("{path}.lock")));
        Ok(Self { pool, unsynced, lock, claim: Mutex::default() })
    }
}

/// A pool of at most `max` connections that drops those with a wrong transaction state. On a full disk SQLite
/// rolls back by itself; the driver's own rollback then fails, and it would refuse every later transaction of that
/// connection.
fn connections(max: u32) -> SqlitePoolOptions {
    SqlitePoolOptions::new()
        .max_connections(max)
        .idle_timeout(IDLE_TIMEOUT)
        .before_acquire(|connection, _| Box::pin(async { Ok(!connection.is_in_transaction()) }))
}

impl Sqlite {
    /// Begins a transaction whose commit does not wait for the disk: a power failure may undo the last of them. It
    /// never undoes a transaction of the journal, whose commit flushes the log up to itself.
    async fn begin_unsynced(&self) -> Result<sqlx::Transaction<'static, sqlx::Sqlite>, StoreError> {
        Ok(self.unsynced.begin_with("BEGIN IMMEDIATE").await?)
    }

    /// Always succeeds: a file lock is held as long as the process lives.
    #[expect(clippy::unused_self, clippy::unnecessary_wraps, reason = "Postgres can lose its claim")]
    fn ensure_claim(&self) -> Result<(), StoreError> {
        Ok(())
    }

    async fn acquire_claim(&self) -> Result<(), StoreError> {
        let Some(path) = &self.lock else { return Ok(()) };
        let failed = |error: std::io::Error| StoreError::Database(error.into());
        let file = File::options().create(true).truncate(false).write(true).open(path).map_err(failed)?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Err(StoreError::Busy(path.display().to_string())),
            Err(TryLockError::Error(error)) => return Err(failed(error)),
        }
        *self.claim.lock() = Some(file);
        Ok(())
    }
}

implement_store!(Sqlite, sqlx::Sqlite, "BEGIN IMMEDIATE");

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn on_a_full_disk_nothing_is_written_and_the_error_says_so() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("full.db");
        let store = Sqlite::open(path.to_str().unwrap()).await.unwrap();
        store.change(&[Change::put("n", "before", &1).unwrap()]).await.unwrap();
        // The database may not grow: the next page is refused with SQLITE_FULL, as on a full disk.
        let pages: i64 = sqlx::query_scalar("PRAGMA page_count").fetch_one(&store.pool).await.unwrap();
        let options = SqliteConnectOptions::new().filename(&path).pragma("max_page_count", pages.to_string());
        let pool = connections(1).connect_with(options).await.unwrap();
        let small = Sqlite { unsynced: pool.clone(), pool, lock: None, claim: Mutex::default() };

        let big = "x".repeat(100_000);
        let changes = [Change::put("n", "small", &2).unwrap(), Change::put("n", "big", &big).unwrap()];
        let error = small.change(&changes).await.unwrap_err();
        assert!(matches!(error, StoreError::DiskFull(_)), "{error}");
        assert!(error.to_string().contains("disk is full"), "{error}");

        // A change that needs no space can still be written, over the same connections.
        small.change(&[Change::put("n", "before", &3).unwrap()]).await.unwrap();
        let keys: Vec<_> = store.documents("n").await.unwrap().into_iter().map(|d| d.key).collect();
        assert_eq!(keys, ["before"]);
        // With free space the same store works again.
        store.change(&changes).await.unwrap();
    }

    #[tokio::test]
    async fn a_newer_schema_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("newer.db");
        let store = Sqlite::open(path.to_str().unwrap()).await.unwrap();
        sqlx::query(
            "INSERT INTO _sqlx_migrations (version, description, success, checksum, execution_time) \
             VALUES (9999, 'from the future', TRUE, x'00', 0)",
        )
        .execute(&store.pool)
        .await
        .unwrap();
        let error = Sqlite::open(path.to_str().unwrap()).await.err().unwrap();
        assert!(matches!(error, StoreError::NewerSchema(9999)), "{error}");
        assert!(error.to_string().contains("newer than this program"), "{error}");
    }
}
