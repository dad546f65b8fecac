//! SQLite for the index. It is a cache, so commits are not synced.

use std::path::Path;
use std::time::Duration;

use alloy::primitives::B256;
use iono_storage_api::{Code, Refusal};
use sqlx::sqlite::{
    SqliteConnectOptions, SqliteJournalMode, SqlitePoolOptions, SqliteRow, SqliteSynchronous,
};
use sqlx::{AssertSqlSafe, Connection as _, Sqlite, SqliteConnection, SqlitePool, Transaction};

const VERSION: i64 = 2;
const BUSY_TIMEOUT: Duration = Duration::from_secs(30);
const ROWS_PER_STATEMENT: usize = 500;

/// A bound parameter.
pub(crate) enum Cell {
    Blob(Vec<u8>),
    Integer(i64),
}

impl Cell {
    pub(crate) fn blob(bytes: impl AsRef<[u8]>) -> Self {
        Self::Blob(bytes.as_ref().to_vec())
    }
}

pub(crate) async fn open(path: &Path) -> Result<SqlitePool, Refusal> {
    let options = SqliteConnectOptions::new()
        .filename(path)
        .create_if_missing(true)
        .journal_mode(SqliteJournalMode::Wal)
        .synchronous(SqliteSynchronous::Normal)
        .busy_timeout(BUSY_TIMEOUT);
    // On a full disk SQLite rolls back by itself, and the driver would refuse every later transaction.
    let pool = SqlitePoolOptions::new()
        .max_connections(6)
        .test_before_acquire(false)
        .before_acquire(|connection, _| Box::pin(async { Ok(!connection.is_in_transaction()) }));
    let pool = pool.connect_with(options).await?;
    let mut writing = write(&pool).await?;
    match sqlx::query_scalar("PRAGMA user_version").fetch_one(&mut *writing).await? {
        0 => {
            let schema = format!("{}PRAGMA user_version = {VERSION}", include_str!("schema.sql"));
            sqlx::raw_sql(AssertSqlSafe(schema)).execute(&mut *writing).await?;
        }
        VERSION => {}
        _ => return Err(Code::Invalid.because("another release wrote it")),
    }
    writing.commit().await?;
    Ok(pool)
}

/// Begins a transaction, after other writers have ended theirs.
pub(crate) async fn write(pool: &SqlitePool) -> Result<Transaction<'static, Sqlite>, Refusal> {
    Ok(pool.begin_with("BEGIN IMMEDIATE").await?)
}

/// Runs a statement whose `ROWS` stands for a `VALUES` list, since each statement costs a switch of threads.
pub(crate) async fn with_rows<const N: usize>(
    database: &mut SqliteConnection,
    statement: &'static str,
    rows: Vec<[Cell; N]>,
) -> Result<Vec<SqliteRow>, Refusal> {
    let (row, mut found) = (format!("({})", ["?"; N].join(",")), Vec::new());
    for rows in rows.chunks(ROWS_PER_STATEMENT) {
        let values = format!("VALUES {}", vec![row.as_str(); rows.len()].join(","));
        let mut query = sqlx::query(AssertSqlSafe(statement.replace("ROWS", &values)));
        for cell in rows.as_flattened() {
            query = match cell {
                Cell::Blob(bytes) => query.bind(&bytes[..]),
                Cell::Integer(number) => query.bind(*number),
            };
        }
        found.extend(query.fetch_all(&mut *database).await?);
    }
    Ok(found)
}

/// A hash that was stored as a blob.
pub(crate) fn hash(bytes: &[u8]) -> Result<B256, Refusal> {
    B256::try_from(bytes).map_err(|_| Code::Unavailable.because("the index has a damaged hash"))
}

/// A name that was stored as a blob.
pub(crate) fn text(bytes: Vec<u8>) -> Result<String, Refusal> {
    String::from_utf8(bytes).map_err(|_| Code::Unavailable.because("the index has a damaged name"))
}

/// SQLite's integers have a sign.
pub(crate) fn integer(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// Sorts after all names that begin with the prefix, since no UTF-8 has the byte 0xff.
pub(crate) fn end_of(prefix: &str) -> Vec<u8> {
    [prefix.as_bytes(), &[0xff]].concat()
}
