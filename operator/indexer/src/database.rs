//! The index, in SQLite or in the Postgres of the daemon's store. Every transaction is synced.

use std::time::Duration;

use iono_daemon::settings::Settings as _;
use iono_storage_api::{Code, Refusal};
use sqlx::any::AnyPoolOptions;
use sqlx::{Any, AnyPool, Connection as _, Transaction};

use crate::config::Config;

const VERSION: i64 = 1;
const SCHEMAS: &[&str] = &[include_str!("schema.sql"), iono_sharing::SCHEMA];
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const SQLITE_SETTINGS: &str =
    "PRAGMA busy_timeout = 30000; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL";

pub(crate) async fn open(config: &Config) -> Result<AnyPool, Refusal> {
    sqlx::any::install_default_drivers();
    // On a full disk SQLite rolls back by itself, and the driver would refuse every later transaction.
    let options = AnyPoolOptions::new()
        .acquire_timeout(CONNECT_TIMEOUT)
        .test_before_acquire(false)
        .before_acquire(|connection, about| {
            Box::pin(async move {
                // Postgres may have got another leader.
                if about.idle_for > Duration::from_secs(1) {
                    connection.ping().await?;
                }
                Ok(!connection.is_in_transaction())
            })
        });
    let (store, is_postgres) = (config.store_url(), config.store_url().starts_with("postgres"));
    let pool = if is_postgres {
        options.max_connections(8).connect(&store).await?
    } else {
        std::fs::create_dir_all(config.data_dir())?;
        let file = url::Url::from_file_path(std::path::absolute(config.data_dir().join("index.db"))?);
        let file = file.map_err(|()| Code::Invalid.because("data_dir is no usable path"))?;
        let options = options.max_connections(4).after_connect(|connection, _| {
            Box::pin(async move { sqlx::query(SQLITE_SETTINGS).execute(connection).await.map(drop) })
        });
        options.connect(&format!("sqlite://{}?mode=rwc", file.path())).await?
    };
    let mut writing = write(&pool).await?;
    if is_postgres {
        sqlx::query("SELECT 1 FROM pg_advisory_xact_lock(7420)").execute(&mut *writing).await?;
    }
    sqlx::query("CREATE TABLE IF NOT EXISTS index_version (version BIGINT NOT NULL)")
        .execute(&mut *writing)
        .await?;
    match sqlx::query_scalar("SELECT version FROM index_version").fetch_optional(&mut *writing).await? {
        None => {
            for schema in SCHEMAS {
                sqlx::raw_sql(*schema).execute(&mut *writing).await?;
            }
            sqlx::query("INSERT INTO index_version VALUES ($1)").bind(VERSION).execute(&mut *writing).await?;
        }
        Some(VERSION) => {}
        Some(later) => {
            return Err(Code::Invalid.because(format_args!(
                "the index has version {later}, and this program reads version 1: upgrade it"
            )));
        }
    }
    writing.commit().await?;
    Ok(pool)
}

/// Begins a transaction. In SQLite it waits until other writers have ended theirs.
pub(crate) async fn write(pool: &AnyPool) -> Result<Transaction<'static, Any>, Refusal> {
    let is_sqlite = pool.connect_options().database_url.scheme() == "sqlite";
    Ok(pool.begin_with(if is_sqlite { "BEGIN IMMEDIATE" } else { "BEGIN" }).await?)
}
