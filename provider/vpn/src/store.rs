//! `passes.db`. The daemon works on passes in memory, and writes what has changed.

use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use alloy::primitives::{B256, U256};
use anyhow::{Context as _, Result};
use iono_chain::MinedTransaction;
use iono_metered::database::{self, integer};
use sqlx::SqlitePool;
use tokio::sync::Mutex;

use crate::pass::{Pass, Record};

pub(crate) struct Store {
    database: SqlitePool,
    /// Keeps an older record from overwriting a newer one.
    saving: Mutex<()>,
}

pub(crate) struct Row {
    pub(crate) slot: u32,
    pub(crate) id: B256,
    pub(crate) record: Record,
    pub(crate) used: u64,
}

impl Store {
    pub(crate) async fn open(data_dir: &Path) -> Result<Self> {
        // It has the passwords of Shadowsocks.
        let made = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(data_dir);
        let made =
            made.and_then(|()| std::fs::set_permissions(data_dir, std::fs::Permissions::from_mode(0o700)));
        made.with_context(|| format!("cannot use {}", data_dir.display()))?;
        let database = database::open(&data_dir.join("passes.db"), include_str!("schema.sql")).await?;
        Ok(Self { database, saving: Mutex::default() })
    }

    pub(crate) async fn rows(&self, with_done: bool) -> Result<Vec<Row>> {
        let query =
            sqlx::query_as("SELECT slot, pass, record, used FROM passes WHERE is_done <= ? ORDER BY slot");
        let rows: Vec<(u32, Vec<u8>, String, u64)> = query.bind(with_done).fetch_all(&self.database).await?;
        let read = |(slot, id, record, used): (u32, Vec<u8>, String, u64)| {
            let record =
                serde_json::from_str(&record).ok().with_context(|| format!("pass {slot} is damaged"))?;
            Ok(Row { slot, id: database::hash(&id)?, record, used })
        };
        rows.into_iter().map(read).collect()
    }

    /// Returns its slot, and the bytes that it had if it was here before.
    pub(crate) async fn insert(&self, id: B256, record: &Record) -> Result<(u32, u64)> {
        let query = sqlx::query_as(
            "INSERT INTO passes (pass, record) VALUES (?1, ?2) ON CONFLICT DO UPDATE SET record = ?2, is_done = 0
             RETURNING slot, used",
        );
        let mut writing = database::write(&self.database).await?;
        let row = query.bind(&id[..]).bind(serde_json::to_string(record)?).fetch_one(&mut *writing).await?;
        writing.commit().await?;
        Ok(row)
    }

    pub(crate) async fn save(&self, passes: &[Arc<Pass>]) -> Result<()> {
        let _turn = self.saving.lock().await;
        let is_due = |pass: &&Arc<Pass>| {
            pass.is_changed.swap(false, Relaxed) || pass.used() != pass.saved_bytes.load(Relaxed)
        };
        let due: Vec<_> = passes.iter().filter(is_due).map(|pass| (pass, pass.used())).collect();
        if due.is_empty() {
            return Ok(());
        }
        let written = async {
            let mut writing = database::write(&self.database).await?;
            for (pass, used) in &due {
                let record = serde_json::to_string(&*pass.record())?;
                let query = sqlx::query("UPDATE passes SET record = ?, used = ? WHERE slot = ?");
                query.bind(record).bind(integer(*used)).bind(pass.slot).execute(&mut *writing).await?;
            }
            anyhow::Ok(writing.commit().await?)
        };
        let written = written.await.context("cannot write passes.db");
        for (pass, used) in due {
            pass.saved_bytes.store(used, Relaxed);
            pass.is_changed.fetch_or(written.is_err(), Relaxed);
        }
        written
    }

    pub(crate) async fn retire(&self, slot: u32) -> Result<()> {
        sqlx::query("UPDATE passes SET is_done = 1 WHERE slot = ?")
            .bind(slot)
            .execute(&self.database)
            .await?;
        sqlx::query("DELETE FROM endings WHERE pass NOT IN (SELECT pass FROM passes WHERE is_done = 0)")
            .execute(&self.database)
            .await?;
        Ok(())
    }

    pub(crate) async fn ask_to_end(&self, id: B256) -> Result<()> {
        sqlx::query("INSERT OR IGNORE INTO endings VALUES (?)").bind(&id[..]).execute(&self.database).await?;
        Ok(())
    }

    pub(crate) async fn endings(&self) -> Result<Vec<B256>> {
        let ids: Vec<Vec<u8>> =
            sqlx::query_scalar("SELECT pass FROM endings").fetch_all(&self.database).await?;
        ids.iter().map(|id| Ok(database::hash(id)?)).collect()
    }

    pub(crate) async fn add_transaction(&self, mined: &MinedTransaction) -> Result<()> {
        let wei = U256::from(mined.gas_used) * U256::from(mined.gas_price);
        let query =
            sqlx::query("INSERT OR IGNORE INTO transactions VALUES (?, ?, ?)").bind(&mined.transaction[..]);
        query.bind(integer(mined.gas_used)).bind(wei.to_string()).execute(&self.database).await?;
        Ok(())
    }

    /// The gas of each, and its price in wei.
    pub(crate) async fn transactions(&self) -> Result<Vec<(u64, U256)>> {
        let rows: Vec<(u64, String)> =
            sqlx::query_as("SELECT gas, wei FROM transactions").fetch_all(&self.database).await?;
        rows.into_iter().map(|(gas, wei)| Ok((gas, wei.parse()?))).collect()
    }
}
