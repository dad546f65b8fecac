//! SQLite for storage. Unlike a daemon's store, which is a cache, it syncs every commit. Holders and indexers keep
//! journals in the same table.

use std::path::Path;
use std::time::Duration;

use alloy::primitives::B256;
use futures::TryStreamExt as _;
use iono_vault::{Commit, Head, Signed, decode, encode};
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqlitePoolOptions, SqliteSynchronous};
use sqlx::{Connection as _, Sqlite, SqliteConnection, SqliteExecutor, SqlitePool, Transaction};

use crate::refusal::{Code, Refusal};
use crate::types::{PAGE_BYTES, PAGE_ITEMS};

const VERSION: i64 = 1;
/// A piece is billed as at least this, since its file takes a block.
pub const MIN_BILLED_BYTES: u32 = 4_096;
const BUSY_TIMEOUT: Duration = Duration::from_secs(30);

/// Opens or creates a database; `schema` is run in a new one.
pub async fn open(path: &Path, schema: &'static str) -> Result<SqlitePool, Refusal> {
    let options = SqliteConnectOptions::new()
        .filename(path)
        .create_if_missing(true)
        .journal_mode(SqliteJournalMode::Wal)
        .synchronous(SqliteSynchronous::Full)
        .busy_timeout(BUSY_TIMEOUT);
    // On a full disk SQLite rolls back by itself, and the driver would refuse every later transaction.
    let pool = SqlitePoolOptions::new()
        .max_connections(4)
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

/// The last commit in the table `commits`.
pub async fn head(database: impl SqliteExecutor<'_>, vault: B256) -> Result<Head, Refusal> {
    let last =
        sqlx::query_as("SELECT number, hash FROM commits WHERE vault = ? ORDER BY number DESC LIMIT 1");
    let last: Option<(u64, Vec<u8>)> = last.bind(&vault[..]).fetch_optional(database).await?;
    last.map_or(Ok(Head::default()), |(number, bytes)| Ok(Head { number, hash: hash(&bytes)? }))
}

/// A page of the commits with numbers above `after`, up to `last`.
pub async fn commits(
    pool: &SqlitePool,
    vault: B256,
    after: u64,
    last: u64,
) -> Result<Vec<Signed<Commit>>, Refusal> {
    let rows = sqlx::query_scalar(
        "SELECT body FROM commits WHERE vault = ? AND number > ? AND number <= ? ORDER BY number LIMIT ?",
    );
    let rows = rows.bind(&vault[..]).bind(integer(after)).bind(integer(last)).bind(PAGE_ITEMS as i64);
    let (mut rows, mut page, mut bytes) = (rows.fetch(pool), Vec::new(), 0);
    while bytes < PAGE_BYTES {
        let Some(body): Option<Vec<u8>> = rows.try_next().await? else { break };
        bytes += body.len();
        page.push(decode(&body)?);
    }
    Ok(page)
}

/// Appends a checked commit to the table `commits`, and notes its slices in `slices`. Returns false if the journal has
/// it already. No commit is ever replaced.
pub async fn append(
    writing: &mut SqliteConnection,
    vault: B256,
    signed: &Signed<Commit>,
    (commit, after): &(Commit, Head),
) -> Result<bool, Refusal> {
    let (present, number) = (head(&mut *writing, vault).await?, integer(after.number));
    if present.number < commit.previous.number {
        return Err(Code::Behind.because(format_args!("the journal ends with commit {}", present.number)));
    }
    if present != commit.previous {
        let known = sqlx::query_scalar("SELECT hash FROM commits WHERE vault = ? AND number = ?");
        let known: Option<Vec<u8>> =
            known.bind(&vault[..]).bind(number).fetch_optional(&mut *writing).await?;
        let is_known = known.as_deref() == Some(&after.hash[..]);
        return if is_known {
            Ok(false)
        } else {
            Err(Code::Conflict.because("the journal has another commit there"))
        };
    }
    let body = encode(signed);
    let count = sqlx::query("UPDATE vaults SET journal_bytes = journal_bytes + ? WHERE vault = ?");
    count.bind(body.len() as i64).bind(&vault[..]).execute(&mut *writing).await?;
    let insert = sqlx::query("INSERT INTO commits (vault, number, hash, body) VALUES (?, ?, ?, ?)");
    insert.bind(&vault[..]).bind(number).bind(&after.hash[..]).bind(body).execute(&mut *writing).await?;
    for slice in &commit.added {
        let add =
            sqlx::query("INSERT INTO slices (vault, root, size) VALUES (?, ?, ?) ON CONFLICT DO NOTHING");
        add.bind(&vault[..])
            .bind(&slice.piece.root[..])
            .bind(slice.piece.size)
            .execute(&mut *writing)
            .await?;
    }
    for root in &commit.freed {
        let free = sqlx::query("UPDATE slices SET is_freed = 1 WHERE vault = ? AND root = ?");
        free.bind(&vault[..]).bind(&root[..]).execute(&mut *writing).await?;
    }
    Ok(true)
}

/// SQLite's integers have a sign.
#[must_use]
pub fn integer(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
