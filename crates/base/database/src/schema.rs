//! The versions of a database's tables, and the steps between them.

/// The SQL that leads from an empty database to the present version of its tables.
///
/// To change the tables, append a script to `migrations`. Never change a script that has been released.
#[derive(Debug, Clone, Copy)]
pub struct Schema {
    /// The version that `create` makes. It is at least 1, and a database of an earlier version is refused.
    pub first_version: i64,
    /// Scripts that create the tables in an empty database.
    pub create: &'static [&'static str],
    /// Scripts of which each raises the version by one. A new database runs them too, after `create`.
    pub migrations: &'static [&'static str],
}

/// Why a database was not opened. Its tables are unchanged then.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// A newer program has written the database.
    #[error("the database has version {found}, and this program reads version {supported}: upgrade it")]
    Newer {
        /// The version of the database.
        found: i64,
        /// The latest version that this program knows.
        supported: i64,
    },
    /// The database has a version from which no migration leads on.
    #[error("the database has version {found}, which is too old to be migrated")]
    Older {
        /// The version of the database.
        found: i64,
    },
    /// The database or the connection to it returned an error.
    #[error(transparent)]
    Database(#[from] sqlx::Error),
}

impl Schema {
    /// The version of a database that has run all scripts.
    pub(crate) fn latest_version(self) -> i64 {
        self.first_version + self.migrations.len() as i64
    }

    /// The scripts that a database has yet to run, in order. An empty database has no version.
    pub(crate) fn missing_scripts(self, version: Option<i64>) -> Result<Vec<&'static str>, OpenError> {
        let Some(found) = version else {
            return Ok([self.create, self.migrations].concat());
        };
        if found < self.first_version {
            return Err(OpenError::Older { found });
        }
        if found > self.latest_version() {
            return Err(OpenError::Newer { found, supported: self.latest_version() });
        }
        let migrations_done = (found - self.first_version) as usize;
        Ok(self.migrations[migrations_done..].to_vec())
    }
}

#[cfg(test)]
mod tests;
