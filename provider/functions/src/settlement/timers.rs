//! The times from which a node counts days. They are stored, or a node that restarts every night would neither settle
//! small sums, nor claim, nor leave.

use std::collections::BTreeMap;

use alloy::primitives::B256;
use anyhow::Result;
use iono_database::{Change, SharedStore};
use iono_rounds::Account;
use iono_time::Timestamp;
use serde::{Deserialize, Serialize};

use super::claims::CLAIM_INTERVAL;

/// The kind of the documents, of which each has the timers of one version.
const TIMERS: &str = "function_timers";

/// The timers of a version's settlements and claims, which survive a restart. They are stored as JSON.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Timers {
    /// When the node next looks whether its earnings are worth a claim.
    pub(super) next_claim_at: Timestamp,
    /// When the node last saw its lease active. `None` while the lease is active.
    pub(super) lease_lost_at: Option<Timestamp>,
    /// For each budget, when a quorum last signed this node's total, or else when the node first looked at the account.
    /// A day later, a smaller sum is worth a settlement.
    day_starts: BTreeMap<B256, Timestamp>,
}

impl Timers {
    pub(super) fn new(next_claim_at: Timestamp, lease_lost_at: Option<Timestamp>) -> Self {
        Self { next_claim_at, lease_lost_at, day_starts: BTreeMap::new() }
    }

    /// Reads a version's timers from the store. Without a document, all timers begin now.
    pub(crate) async fn load(store: &SharedStore, version: B256, now: Timestamp) -> Result<Self> {
        match store.document(TIMERS, &version.to_string()).await? {
            Some(document) => Ok(serde_json::from_value(document.body)?),
            None => {
                let timers = Self::new(now + CLAIM_INTERVAL, None);
                timers.save(store, version).await?;
                Ok(timers)
            }
        }
    }

    pub(super) async fn save(&self, store: &SharedStore, version: B256) -> Result<()> {
        Ok(store.change(&[Change::put(TIMERS, version, self)?]).await?)
    }

    pub(crate) fn deletion(version: B256) -> Change {
        Change::delete(TIMERS, version)
    }

    pub(super) fn day_start(&self, account: &Account) -> Option<Timestamp> {
        self.day_starts.get(&key_of(account)).copied()
    }

    pub(super) fn set_day_start(&mut self, account: &Account, time: Timestamp) {
        self.day_starts.insert(key_of(account), time);
    }
}

/// The key of an account's timer. The version implies the function, so the budget's id is made without one.
fn key_of(account: &Account) -> B256 {
    account.budget(B256::ZERO)
}

#[cfg(test)]
mod tests;
