//! Opens the index, in SQLite or in the Postgres of the daemon's store. Every transaction is synced.

use std::time::Duration;

use iono_daemon::settings::Settings as _;
use iono_database::any::{self, VersionTable};
use iono_database::sqlite::{Durability, Options};
use iono_database::{OpenError, Schema};
use iono_storage_api::{Code, Refusal};
use sqlx::{Any, AnyPool, Transaction};

use crate::config::Config;

const SCHEMA: Schema = Schema {
    first_version: 1,
    create: &[include_str!("schema.sql"), iono_sharing_server::SCHEMA],
    migrations: &[],
};
const VERSION_TABLE: VersionTable = VersionTable { name: "index_version", postgres_lock: 7420 };
const SQLITE_OPTIONS: Options = Options {
    durability: Durability::SyncEveryCommit,
    busy_timeout: Duration::from_secs(30),
    max_connections: 4,
};

pub(crate) async fn open(config: &Config) -> Result<AnyPool, Refusal> {
    let store_url = config.store_url();
    let pool = if store_url.starts_with("postgres") {
        any::connect_postgres(&store_url).await?
    } else {
        std::fs::create_dir_all(config.data_dir())?;
        any::connect_sqlite(&config.data_dir().join("index.db"), SQLITE_OPTIONS).await?
    };
    match any::migrate(&pool, VERSION_TABLE, SCHEMA).await {
        Ok(()) => Ok(pool),
        Err(OpenError::Newer { found, supported }) => Err(Code::Invalid.because(format_args!(
            "the index has version {found}, and this program reads version {supported}: upgrade it"
        ))),
        Err(error @ OpenError::Older { .. }) => {
            Err(Code::Invalid.because(format_args!("the index: {error}")))
        }
        Err(OpenError::Database(error)) => Err(error.into()),
    }
}

/// Begins a transaction. In SQLite it waits until other writers have ended theirs.
pub(crate) async fn write(pool: &AnyPool) -> Result<Transaction<'static, Any>, Refusal> {
    Ok(any::begin_write(pool).await?)
}
