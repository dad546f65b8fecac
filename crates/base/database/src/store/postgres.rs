//! The store in Postgres, for machines with many daemons.
//!
//! Locks belong to transactions and never to sessions, since poolers
//! such as PgBouncer give one session to several clients.
//!
//! A daemon claims its database, so that no second daemon uses it. The claim is an advisory lock, held by a transaction
//! that stays open for as long as the store lives.

use std::str::FromStr as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;

use alloy_primitives::Address;
use async_trait::async_trait;
use iono_tasks::Backoff;
use parking_lot::Mutex;
use sqlx::PgPool;
use sqlx::postgres::{PgConnectOptions, PgPoolOptions};
use tokio::task::JoinSet;

use super::Store;
use super::error::{CLAIMED, StoreError};
use super::model::{Batch, BlockRef, Change, Document, Intent, LogQuery, StoredLog};
use super::sql::{
    IntentRow, MigrationStep, ROWS_PER_INSERT, implement_store, migrator, put_statement, to_block,
    to_document, to_i64, to_intent,
};

/// The steps of the schema, in order.
const MIGRATIONS: &[MigrationStep] =
    &[MigrationStep { name: "init", sql: include_str!("../../migrations/postgres/0001_init.sql") }];

const MAX_CONNECTIONS: u32 = 8;
/// How long a query waits for a connection.
const ACQUIRE_TIMEOUT: Duration = Duration::from_secs(10);
/// Key of the advisory lock that is held during migrations. Such locks are local to a database.
const MIGRATION_LOCK: i64 = 0x696f_6e6f_0001;
/// Key of the advisory lock that is a daemon's claim.
const CLAIM_LOCK: i64 = 0x696f_6e6f_0002;
/// Interval of queries in the transaction that holds the claim, so that its connection is not closed as idle.
const CLAIM_KEEPALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// Attempts to claim the database again after the connection broke.
const CLAIM_RETRY: Backoff = Backoff::constant(Duration::from_secs(2));

pub(crate) struct PostgresStore {
    pool: PgPool,
    /// Another daemon claimed the database after the connection broke.
    claim_lost: Arc<AtomicBool>,
    /// The task that holds the claim; it ends when this is dropped.
    claim: Mutex<JoinSet<()>>,
}

type Transaction = sqlx::Transaction<'static, sqlx::Postgres>;

impl PostgresStore {
    pub(crate) async fn open(url: &str) -> Result<Self, StoreError> {
        // PgBouncer refuses this setting, which the library sends by default.
        let options = PgConnectOptions::from_str(url)?.extra_float_digits(None);
        let pool = PgPoolOptions::new()
            .max_connections(MAX_CONNECTIONS)
            .acquire_timeout(ACQUIRE_TIMEOUT)
            .connect_with(options)
            .await?;
        let mut transaction = pool.begin().await?;
        sqlx::query("SELECT pg_advisory_xact_lock($1)")
            .bind(MIGRATION_LOCK)
            .execute(&mut *transaction)
            .await?;
        migrator(MIGRATIONS).set_locking(false).run(&mut *transaction).await?;
        transaction.commit().await?;
        Ok(Self { pool, claim_lost: Arc::default(), claim: Mutex::default() })
    }

    /// Begins a transaction whose commit does not wait for the disk: a crash of the server may undo the last of
    /// them.
    async fn begin_unsynced(&self) -> Result<Transaction, StoreError> {
        let mut transaction = self.begin().await?;
        sqlx::query("SET LOCAL synchronous_commit = off").execute(&mut *transaction).await?;
        Ok(transaction)
    }

    fn ensure_claim(&self) -> Result<(), StoreError> {
        if self.claim_lost.load(SeqCst) { Err(StoreError::ClaimLost) } else { Ok(()) }
    }

    async fn acquire_claim(&self) -> Result<(), StoreError> {
        let claim = try_claim(&self.pool).await?.ok_or_else(|| StoreError::Busy(CLAIMED.to_owned()))?;
        self.claim.lock().spawn(hold_claim(claim, self.pool.clone(), Arc::clone(&self.claim_lost)));
        Ok(())
    }
}

/// Opens a transaction that holds the claim until it ends; `None` when another daemon has it.
async fn try_claim(pool: &PgPool) -> Result<Option<Transaction>, sqlx::Error> {
    let mut transaction = pool.begin().await?;
    // The server detects a lost client within half a minute, and does not end the transaction for being idle.
    for setting in [
        "SET LOCAL idle_in_transaction_session_timeout = 0",
        "SET LOCAL tcp_keepalives_idle = 15",
        "SET LOCAL tcp_keepalives_interval = 5",
        "SET LOCAL tcp_keepalives_count = 3",
    ] {
        sqlx::query(setting).execute(&mut *transaction).await?;
    }
    let is_free: bool = sqlx::query_scalar("SELECT pg_try_advisory_xact_lock($1)")
        .bind(CLAIM_LOCK)
        .fetch_one(&mut *transaction)
        .await?;
    Ok(is_free.then_some(transaction))
}

/// Holds the claim, and claims the database again after the connection broke. Writes fail while another daemon has
/// it.
async fn hold_claim(mut claim: Transaction, pool: PgPool, claim_lost: Arc<AtomicBool>) {
    loop {
        while sqlx::query("SELECT 1").execute(&mut *claim).await.is_ok() {
            tokio::time::sleep(CLAIM_KEEPALIVE_INTERVAL).await;
        }
        drop(claim);
        let mut retries = CLAIM_RETRY.start();
        claim = loop {
            match try_claim(&pool).await {
                Ok(Some(claim)) => break claim,
                Ok(None) => claim_lost.store(true, SeqCst),
                // While the database does not answer, no daemon can write.
                Err(_) => {}
            }
            retries.wait().await;
        };
        claim_lost.store(false, SeqCst);
    }
}

implement_store!(PostgresStore, sqlx::Postgres, "BEGIN");
