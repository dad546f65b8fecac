//! Errors of a store, with messages that say what to do.

use std::path::Path;

use sqlx::migrate::MigrateError;

use crate::file_error::{FileError, primary_sqlite_code};

/// Why a daemon cannot write to a Postgres database.
pub(super) const CLAIMED: &str = "another daemon has claimed the database";

const POSTGRES_DISK_FULL: &str = "53100";
const SQLITE_BUSY: u32 = 5;
const SQLITE_LOCKED: u32 = 6;
const SQLITE_FULL: u32 = 13;

/// A failure of a store. The method has written nothing, unless the connection to the database broke during its commit.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The store's URL names neither SQLite nor Postgres.
    #[error(
        "the store's address begins neither with sqlite: nor with postgres://; write sqlite:PATH or postgres://USER@HOST/DATABASE"
    )]
    UnknownDatabase,
    /// A newer program wrote the schema.
    #[error(
        "the store's schema (migration {0}) is newer than this program; run the newer program, or start with an empty store: the chain has all but the journal"
    )]
    NewerSchema(i64),
    /// The schema cannot be brought up to date.
    #[error("the store's schema cannot be brought up to date: {0}")]
    Migrate(MigrateError),
    /// The store belongs to another deployment.
    #[error(
        "the store belongs to {stored}, and this daemon is to follow {wanted}; give each deployment its own store"
    )]
    OtherChain {
        /// The chain that the store was bound to first.
        stored: String,
        /// The chain that is followed now.
        wanted: String,
    },
    /// The store belongs to another kind of daemon.
    #[error(
        "the store belongs to a {stored}, and this is a {wanted}; give each daemon a database of its own"
    )]
    OtherRole {
        /// The kind of daemon that the store was bound to first.
        stored: String,
        /// The kind of daemon that opens it now.
        wanted: String,
    },
    /// The disk is full.
    #[error(
        "the store's disk is full; nothing was written. Free some space; the daemon goes on by itself ({0})"
    )]
    DiskFull(String),
    /// Another process has locked or claimed the store.
    #[error("the store is locked by another process ({0}); one daemon per store")]
    Busy(String),
    /// Another daemon claimed the Postgres database while the connection of this one was broken.
    #[error("the store is locked by another process ({CLAIMED}); one daemon per store")]
    ClaimLost,
    /// A document has another version than the caller expected.
    #[error("{namespace}/{key} was changed by someone else meanwhile; read it again")]
    Conflict {
        /// Namespace of the document.
        namespace: String,
        /// Key of the document within its namespace.
        key: String,
    },
    /// A number is larger than the database can hold.
    #[error("{0} is too large for the store")]
    NumberTooLarge(u64),
    /// Stored data cannot be parsed.
    #[error("the store holds something unreadable in {what}: {reason}")]
    Corrupt {
        /// Where the data is stored, such as its table and key.
        what: String,
        /// Why the data cannot be parsed.
        reason: String,
    },
    /// The SQLite file cannot be opened.
    #[error(transparent)]
    File(#[from] FileError),
    /// The database or the connection to it returned an error.
    #[error("the store failed: {0}")]
    Database(sqlx::Error),
}

impl From<sqlx::Error> for StoreError {
    fn from(error: sqlx::Error) -> Self {
        let code = error.as_database_error().and_then(|error| error.code()).unwrap_or_default();
        if code == POSTGRES_DISK_FULL {
            return Self::DiskFull(error.to_string());
        }
        match primary_sqlite_code(&code) {
            Some(SQLITE_FULL) => Self::DiskFull(error.to_string()),
            Some(SQLITE_BUSY | SQLITE_LOCKED) => Self::Busy(error.to_string()),
            _ => Self::Database(error),
        }
    }
}

impl StoreError {
    /// Adds the name of the SQLite file and a remedy to a failure that has neither.
    pub(super) fn in_file(self, path: &Path) -> Self {
        match self {
            Self::Database(error) => FileError::new(path, &error).into(),
            Self::DiskFull(reason) => Self::DiskFull(format!("{}: {reason}", path.display())),
            other => other,
        }
    }
}

impl From<MigrateError> for StoreError {
    fn from(error: MigrateError) -> Self {
        match error {
            MigrateError::VersionMissing(version) => Self::NewerSchema(version),
            MigrateError::Execute(error) | MigrateError::ExecuteMigration(error, _) => error.into(),
            error => Self::Migrate(error),
        }
    }
}
