//! Opens the index, in SQLite or in the Postgres of the daemon's store. Every transaction is synced.

#[cfg(test)]
pub(crate) mod fixtures;

use std::time::Duration;

use anyhow::{Context as _, ensure};
use iono_daemon::data_folder::{DataFolder, Owner, Presence, has_run};
use iono_daemon::settings::Settings as _;
use iono_database::any::{self, VersionTable};
use iono_database::sqlite::{Durability, Options};
use iono_database::{FileError, OpenError, Schema};
use iono_storage_api::{Code, ServiceError};
use sqlx::{Any, AnyPool, Transaction};

use crate::config::Config;

const DATABASE_FILE: &str = "index.db";
const SCHEMA: Schema = Schema {
    first_version: 1,
    create: &[include_str!("schema.sql"), iono_sharing_server::SCHEMA],
    migrations: &[
        include_str!("journal/migration.sql"),
        include_str!("index/undo.sql"),
        iono_sharing_server::DOMAINS_SCHEMA,
        include_str!("index/pins.sql"),
    ],
};
const VERSION_TABLE: VersionTable = VersionTable { name: "index_version", postgres_lock: 7420 };
const SQLITE_OPTIONS: Options = Options {
    durability: Durability::SyncEveryCommit,
    busy_timeout: Duration::from_secs(30),
    max_connections: 4,
};

/// The folder of the index, or `None` if that is in Postgres.
pub(crate) fn folder(config: &Config) -> Option<DataFolder> {
    let is_in_file = !config.store_url().starts_with("postgres");
    is_in_file.then(|| DataFolder {
        path: config.data_dir().to_owned(),
        program: Config::NAME,
        database: DATABASE_FILE,
        subfolders: &[],
        owner: Owner::Program,
    })
}

/// Opens the index beside the daemon, unless it is missing. There is none before the first start.
pub(crate) async fn open_for_command(config: &Config) -> anyhow::Result<Option<AnyPool>> {
    match refuse_if_missing(config).await? {
        Presence::Present => Ok(Some(open(config).await?)),
        Presence::BeforeFirstStart => Ok(None),
    }
}

/// Fails if there is no index although the indexer has run. It creates nothing.
pub(crate) async fn refuse_if_missing(config: &Config) -> anyhow::Result<Presence> {
    if let Some(folder) = folder(config) {
        return folder.refuse_if_missing(config).await;
    }
    if postgres_has_index(config).await? {
        return Ok(Presence::Present);
    }
    ensure!(
        !has_run(config).await?,
        "the Postgres database has no index, although this indexer's key has been used: correct `store`, or restore \
         a backup. If the index is lost for good, or was never in Postgres, run `indexer accept-loss`"
    );
    Ok(Presence::BeforeFirstStart)
}

/// The table of the version tells, since it is created in one transaction with all others.
pub(crate) async fn postgres_has_index(config: &Config) -> anyhow::Result<bool> {
    let pool = any::connect_postgres(&config.store_url()).await.context("cannot connect to Postgres")?;
    let query = sqlx::query("SELECT 1 WHERE to_regclass($1) IS NOT NULL").bind(VERSION_TABLE.name);
    let found = query.fetch_optional(&pool).await.context("cannot look for the index in Postgres")?;
    pool.close().await;
    Ok(found.is_some())
}

pub(crate) async fn open(config: &Config) -> Result<AnyPool, ServiceError> {
    let file = folder(config).map(|folder| folder.path.join(DATABASE_FILE));
    let explain = |error: sqlx::Error| match &file {
        Some(file) => Code::Unavailable.because(FileError::new(file, &error)),
        None => error.into(),
    };
    let pool = match &file {
        Some(file) => {
            std::fs::create_dir_all(config.data_dir()).map_err(|error| explain(error.into()))?;
            any::connect_sqlite(file, SQLITE_OPTIONS).await.map_err(explain)?
        }
        None => any::connect_postgres(&config.store_url()).await?,
    };
    match any::migrate(&pool, VERSION_TABLE, SCHEMA).await {
        Ok(()) => Ok(pool),
        Err(OpenError::Newer { found, supported }) => Err(Code::Invalid.because(format_args!(
            "the index has version {found}, and this program reads version {supported}: upgrade it"
        ))),
        Err(error @ OpenError::Older { .. }) => {
            Err(Code::Invalid.because(format_args!("the index: {error}")))
        }
        Err(OpenError::Database(error)) => Err(explain(error)),
    }
}

/// Begins a transaction. In SQLite it waits until other writers have ended theirs.
pub(crate) async fn write(pool: &AnyPool) -> Result<Transaction<'static, Any>, ServiceError> {
    Ok(any::begin_write(pool).await?)
}
