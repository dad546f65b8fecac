//! Failures of an SQLite file, with its name and the remedy.

use std::path::{Path, PathBuf};

const SQLITE_CORRUPT: u32 = 11;
const SQLITE_NOT_A_DATABASE: u32 = 26;

/// Why an SQLite file cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// The file's content is no intact database.
    #[error(
        "{path} is damaged ({reason}): stop the daemon, move the file away with its -wal and -shm, and restore a backup if you have one"
    )]
    Damaged {
        /// Path of the damaged file.
        path: PathBuf,
        /// SQLite's description of the damage.
        reason: String,
    },
    /// The system refuses to read or to write the file.
    #[error(
        "{path} cannot be used ({reason}): check that its disk is mounted and has room, and that this user may write the file and its folder"
    )]
    Unusable {
        /// Path of the file that cannot be used.
        path: PathBuf,
        /// The error message of SQLite or of the system.
        reason: String,
    },
}

impl FileError {
    /// Explains an error that came from the database in `path`.
    #[must_use]
    pub fn new(path: &Path, error: &sqlx::Error) -> Self {
        let path = path.to_owned();
        let Some(of_sqlite) = error.as_database_error() else {
            return Self::Unusable { path, reason: error.to_string() };
        };
        let reason = of_sqlite.message().to_owned();
        match primary_sqlite_code(&of_sqlite.code().unwrap_or_default()) {
            Some(SQLITE_CORRUPT | SQLITE_NOT_A_DATABASE) => Self::Damaged { path, reason },
            _ => Self::Unusable { path, reason },
        }
    }
}

/// The primary code of an error of SQLite, which is the low byte of its extended code. The codes of Postgres have
/// five digits, and give `None`.
pub(crate) fn primary_sqlite_code(code: &str) -> Option<u32> {
    let extended: u32 = code.parse().ok()?;
    (extended < 10_000).then_some(extended & 0xff)
}
