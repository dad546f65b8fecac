//! SQLite for holders, exits and clients. Unlike a daemon's store, which is a cache, it syncs every commit.

use std::path::Path;
use std::time::Duration;

use alloy::primitives::B256;
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqlitePoolOptions, SqliteSynchronous};
use sqlx::{Connection as _, Sqlite, SqlitePool, Transaction};

use crate::refusal::{Code, Refusal};

const VERSION: i64 = 1;
const BUSY_TIMEOUT: Duration = Duration::from_secs(30);

/// Opens or creates a database; `schema` is run in a new one.
pub async fn open(path: &Path, schema: &'static str) -> Result<SqlitePool, Refusal> {
    let options = SqliteConnectOptions::new()
        .filename(path)
        .create_if_missing(true)
        .journal_mode(SqliteJournalMode::Wal)
        .synchronous(SqliteSynchronous::Full)
        .busy_timeout(BUSY_TIMEOUT);
    let pool = SqlitePoolOptions::new()
        .max_connections(4)
        // A ping costs two switches of threads, and the pool has sent one when the connection came back.
        .test_before_acquire(false)
        // On a full disk SQLite rolls back by itself, and the driver would refuse every later transaction.
        .before_acquire(|connection, _| Box::pin(async { Ok(!connection.is_in_transaction()) }));
    let pool = pool.connect_with(options).await?;
    let mut writing = write(&pool).await?;
    match sqlx::query_scalar("PRAGMA user_version").fetch_one(&mut *writing).await? {
        0 => {
            sqlx::raw_sql(schema).execute(&mut *writing).await?;
            sqlx::raw_sql("PRAGMA user_version = 1").execute(&mut *writing).await?;
        }
        VERSION => {}
        later => {
            let message = format!(
                "{} has version {later}, and this program reads version 1: upgrade it",
                path.display()
            );
            return Err(Code::Invalid.because(message));
        }
    }
    writing.commit().await?;
    Ok(pool)
}

/// Begins a transaction, after other writers have ended theirs.
pub async fn write(pool: &SqlitePool) -> Result<Transaction<'static, Sqlite>, Refusal> {
    Ok(pool.begin_with("BEGIN IMMEDIATE").await?)
}

/// A hash that was stored as a blob.
pub fn hash(bytes: &[u8]) -> Result<B256, Refusal> {
    B256::try_from(bytes).map_err(|_| Code::Unavailable.because("the database has a damaged hash"))
}

/// A database's integers have a sign.
#[must_use]
pub fn integer(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
