//! The store in SQLite.

use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};
use std::time::Duration;

use alloy_primitives::Address;
use async_trait::async_trait;
use parking_lot::Mutex;
use sqlx::SqlitePool;
use sqlx::sqlite::{SqliteConnectOptions, SqlitePoolOptions};

use super::Store;
use super::error::StoreError;
use super::model::{Batch, BlockRef, Change, Document, Intent, LogQuery, StoredLog};
use super::sql::{
    IntentRow, MigrationStep, ROWS_PER_INSERT, implement_store, migrator, put_statement, to_block,
    to_document, to_i64, to_intent,
};
use crate::sqlite::{BEGIN_WRITE, Durability, Options};

/// Options of the connections for the journal and the documents, whose commits wait for the disk.
const SYNCED: Options = Options {
    durability: Durability::SyncEveryCommit,
    busy_timeout: Duration::from_secs(10),
    max_connections: 4,
};
/// Options of the connection for data that can be read again from the chain.
const UNSYNCED: Options = Options { durability: Durability::SyncAtCheckpoints, max_connections: 1, ..SYNCED };
/// Unused connections are closed after this time.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// Size of the write-ahead log, in pages of 4 KiB, at which the connection without sync writes a checkpoint. That
/// waits for the disk and would slow down a long back-fill, so it is rare; the other connections use SQLite's
/// default of 1,000.
const CHECKPOINT_PAGES: u32 = 8_192;

/// The steps of the schema, in order.
const MIGRATIONS: &[MigrationStep] =
    &[MigrationStep { name: "init", sql: include_str!("../../migrations/sqlite/0001_init.sql") }];

pub(crate) struct SqliteStore {
    pool: SqlitePool,
    /// One connection whose commits do not wait for the disk, for data that can be read again from the chain.
    unsynced: SqlitePool,
    /// The file that is locked to claim the database; `None` for one in memory.
    lock: Option<PathBuf>,
    claim: Mutex<Option<File>>,
}

impl SqliteStore {
    /// Opens or creates the file at `path`, or a database in memory if that is `:memory:`.
    pub(crate) async fn open(path: &str) -> Result<Self, StoreError> {
        let store = if path == ":memory:" { Self::in_memory().await? } else { Self::in_file(path).await? };
        migrator(MIGRATIONS).run(&store.pool).await?;
        Ok(store)
    }

    async fn in_memory() -> Result<Self, StoreError> {
        // Each connection would have a database of its own, so there is exactly one, which is never closed.
        let pool = SqlitePoolOptions::new()
            .max_connections(1)
            .min_connections(1)
            .idle_timeout(None)
            .max_lifetime(None)
            .connect_with(SqliteConnectOptions::new().in_memory(true))
            .await?;
        Ok(Self { unsynced: pool.clone(), pool, lock: None, claim: Mutex::default() })
    }

    async fn in_file(path: &str) -> Result<Self, StoreError> {
        let file = Path::new(path);
        if let Some(folder) = file.parent().filter(|folder| !folder.as_os_str().is_empty()) {
            std::fs::create_dir_all(folder).map_err(|error| StoreError::Database(error.into()))?;
        }
        let pool = SYNCED.pool().idle_timeout(IDLE_TIMEOUT).max_lifetime(None);
        let pool = SYNCED.create_and_connect(pool, file).await?;
        let connection = UNSYNCED.connection(file).pragma("wal_autocheckpoint", CHECKPOINT_PAGES.to_string());
        let unsynced = UNSYNCED.pool().idle_timeout(IDLE_TIMEOUT).connect_lazy_with(connection);
        let lock = PathBuf::from(format!("{path}.lock"));
        Ok(Self { pool, unsynced, lock: Some(lock), claim: Mutex::default() })
    }

    /// Begins a transaction whose commit does not wait for the disk, so a power failure may undo the latest such
    /// transactions. That never undoes an entry of the journal: its commit waits until SQLite's write-ahead log is on
    /// the disk, with all earlier transactions.
    async fn begin_unsynced(&self) -> Result<sqlx::Transaction<'static, sqlx::Sqlite>, StoreError> {
        Ok(self.unsynced.begin_with(BEGIN_WRITE).await?)
    }

    /// Always succeeds: a file lock is held as long as the process lives.
    #[expect(clippy::unused_self, clippy::unnecessary_wraps, reason = "Postgres can lose its claim")]
    fn ensure_claim(&self) -> Result<(), StoreError> {
        Ok(())
    }

    async fn acquire_claim(&self) -> Result<(), StoreError> {
        let Some(path) = &self.lock else { return Ok(()) };
        let failed = |error: std::io::Error| StoreError::Database(error.into()).in_file(path);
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

implement_store!(SqliteStore, sqlx::Sqlite, BEGIN_WRITE);

#[cfg(test)]
mod tests;
