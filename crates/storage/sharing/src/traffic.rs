//! Traffic budgets. They are counted in memory and saved at each sweep, so that a visitor causes no write to the disk.

use std::collections::HashMap;

use iono_storage_api::Refusal;
use iono_vault::DAY;
use sqlx::AnyPool;
use tokio::sync::Mutex;

use crate::columns::{integer, now};
use crate::failure::Failure;

/// Bytes that something may read from holders.
#[derive(Clone)]
pub(crate) struct Budget {
    pub(crate) subject: String,
    pub(crate) limit: u64,
    /// Then its count can be forgotten.
    pub(crate) expires: i64,
}

impl Budget {
    /// Begins anew at midnight, UTC.
    pub(crate) fn daily(subject: &str, limit: u64) -> Self {
        let day = now() / integer(DAY);
        Self { subject: format!("{subject}/{day}"), limit, expires: (day + 1) * integer(DAY) }
    }
}

pub(crate) struct Traffic {
    database: AnyPool,
    /// What is spent and when it expires, of the subjects that were used since the last save.
    unsaved: Mutex<HashMap<String, (u64, i64)>>,
}

impl Traffic {
    pub(crate) fn new(database: AnyPool) -> Self {
        Self { database, unsaved: Mutex::default() }
    }

    /// Takes the bytes from all budgets, or from none.
    pub(crate) async fn spend(&self, budgets: &[Budget], bytes: u64) -> Result<(), Failure> {
        let (mut unsaved, mut after) = (self.unsaved.lock().await, Vec::new());
        for budget in budgets {
            let spent = self.lookup(&unsaved, &budget.subject).await? + bytes;
            if spent > budget.limit {
                return Err(Failure::OVER_BUDGET);
            }
            after.push((budget.subject.clone(), (spent, budget.expires)));
        }
        unsaved.extend(after);
        Ok(())
    }

    /// Gives back what could not be read.
    pub(crate) async fn refund(&self, budgets: &[Budget], bytes: u64) -> Result<(), Refusal> {
        let mut unsaved = self.unsaved.lock().await;
        for budget in budgets {
            let spent = self.lookup(&unsaved, &budget.subject).await?.saturating_sub(bytes);
            unsaved.insert(budget.subject.clone(), (spent, budget.expires));
        }
        Ok(())
    }

    pub(crate) async fn spent(&self, budget: &Budget) -> Result<u64, Refusal> {
        self.lookup(&*self.unsaved.lock().await, &budget.subject).await
    }

    pub(crate) async fn save(&self) -> Result<(), Refusal> {
        let mut unsaved = self.unsaved.lock().await;
        if unsaved.is_empty() {
            return Ok(());
        }
        let mut writing = self.database.begin().await?;
        for (subject, (spent, expires)) in unsaved.iter() {
            let save = sqlx::query(
                "INSERT INTO index_budgets VALUES ($1, $2, $3) ON CONFLICT (subject) DO UPDATE SET spent = excluded.spent",
            );
            save.bind(subject.clone()).bind(integer(*spent)).bind(*expires).execute(&mut *writing).await?;
        }
        sqlx::query("DELETE FROM index_budgets WHERE expires < $1")
            .bind(now())
            .execute(&mut *writing)
            .await?;
        writing.commit().await?;
        unsaved.clear();
        Ok(())
    }

    async fn lookup(&self, unsaved: &HashMap<String, (u64, i64)>, subject: &str) -> Result<u64, Refusal> {
        if let Some((spent, _)) = unsaved.get(subject) {
            return Ok(*spent);
        }
        let saved = sqlx::query_scalar("SELECT spent FROM index_budgets WHERE subject = $1");
        let saved: Option<i64> = saved.bind(subject.to_owned()).fetch_optional(&self.database).await?;
        Ok(saved.unwrap_or_default().unsigned_abs())
    }
}
