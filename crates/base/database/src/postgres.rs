//! Postgres, for machines with many daemons. Locks belong to transactions and never to sessions, since poolers
//! such as PgBouncer give one session to several clients.

use std::str::FromStr as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;

use alloy::primitives::Address;
use async_trait::async_trait;
use parking_lot::Mutex;
use sqlx::PgPool;
use sqlx::postgres::{PgConnectOptions, PgPoolOptions};
use tokio::task::JoinSet;

use crate::model::{Batch, BlockRef, Change, Document, Intent, LogQuery, StoredLog};
use crate::sql::{IntentRow, ROWS_PER_INSERT, implement_store, migrator, to_document, to_i64, to_intent};
use crate::{Store, StoreError};

/// Name and SQL of each migration, in order.
const MIGRATIONS: [(&str, &str); 1] = [("init", include_str!("../migrations/postgres/0001_init.sql"))];

/// Keys of advisory locks, which are local to a database.
const MIGRATION_LOCK: i64 = 0x696f_6e6f_0001;
const CLAIM_LOCK: i64 = 0x696f_6e6f_0002;
/// Interval of queries in the transaction that holds the claim, so that its connection is not closed as idle.
const CLAIM_KEEPALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// Wait between attempts to claim the database again after the connection broke.
const CLAIM_RETRY_DELAY: Duration = Duration::from_secs(2);

pub(crate) struct Postgres {
    pool: PgPool,
    /// Another daemon claimed the database after the connection broke.
    claim_lost: Arc<AtomicBool>,
    /// The task that holds the claim; it ends when this is dropped.
    claim: Mutex<JoinSet<()>>,
}

type Transaction = sqlx::Transaction<'static, sqlx::Postgres>;

impl Postgres {
    pub(crate) async fn open(url: &str) -> Result<Self, StoreError> {
        // PgBouncer refuses this setting, which the library sends by default.
        let options = PgConnectOptions::from_str(url)?.extra_float_digits(None);
        let pool = PgPoolOptions::new()
            .max_connections(8)
            .acquire_timeout(Duration::from_secs(10))
            .connect_with(options)
            .await?;
        let mut transaction = pool.begin().await?;
        sqlx::query("SELECT pg_advisory_xact_lock($1)")
            .bind(MIGRATION_LOCK)
            .execute(&mut *transaction)
            .await?;
        migrator(&MIGRATIONS).set_locking(false).run(&mut *transaction).await?;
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
        if self.claim_lost.load(SeqCst) { Err(StoreError::Busy(CLAIMED.to_owned())) } else { Ok(()) }
    }

    async fn acquire_claim(&self) -> Result<(), StoreError> {
        let claim = try_claim(&self.pool).await?.ok_or_else(|| StoreError::Busy(CLAIMED.to_owned()))?;
        let (pool, claim_lost) = (self.pool.clone(), Arc::clone(&self.claim_lost));
        self.claim.lock().spawn(hold_claim(claim, pool, claim_lost));
        Ok(())
    }
}

const CLAIMED: &str = "another daemon has claimed the database";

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
        claim = loop {
            match try_claim(&pool).await {
                Ok(Some(claim)) => break claim,
                Ok(None) => claim_lost.store(true, SeqCst),
                // While the database does not answer, no daemon can write.
                Err(_) => {}
            }
            tokio::time::sleep(CLAIM_RETRY_DELAY).await;
        };
        claim_lost.store(false, SeqCst);
    }
}

implement_store!(Postgres, sqlx::Postgres, "BEGIN");
