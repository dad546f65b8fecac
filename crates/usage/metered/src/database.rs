//! The SQLite databases of holders and exits. They say who has paid for what, so every commit is synced.

use std::path::Path;
use std::time::Duration;

use alloy_primitives::B256;
use iono_database::sqlite::{self, Durability, Options};
use iono_database::{FileError, OpenError};
pub use iono_database::{Schema, integer};
use sqlx::{Sqlite, SqlitePool, Transaction};

use crate::service_error::{Code, ServiceError};

const OPTIONS: Options = Options {
    durability: Durability::SyncEveryCommit,
    busy_timeout: Duration::from_secs(30),
    max_connections: 4,
};

/// Opens or creates a database, and brings its tables up to date.
pub async fn open(path: &Path, schema: Schema) -> Result<SqlitePool, ServiceError> {
    let file = path.display();
    sqlite::open(path, OPTIONS, schema).await.map_err(|error| match error {
        OpenError::Newer { found, supported } => Code::Invalid.because(format!(
            "{file} has version {found}, and this program reads version {supported}: upgrade it"
        )),
        OpenError::Older { .. } => Code::Invalid.because(format!("{file}: {error}")),
        OpenError::Database(error) => Code::Unavailable.because(FileError::new(path, &error)),
    })
}

/// Begins a transaction, after other writers have ended theirs.
pub async fn write(pool: &SqlitePool) -> Result<Transaction<'static, Sqlite>, ServiceError> {
    Ok(sqlite::begin_write(pool).await?)
}

/// Reads a hash that was stored as a blob.
pub fn hash(bytes: &[u8]) -> Result<B256, ServiceError> {
    B256::try_from(bytes).map_err(|_| Code::Unavailable.because("the database has a damaged hash"))
}
