//! Stores this node's *reveals* for calls on the chain. A reveal is the message in which a node shows its answer to the
//! others. After a restart the node has to send the same reveal again, since a second, different one would exclude it
//! from the round.

use std::collections::HashMap;

use alloy::primitives::B256;
use anyhow::Result;
use iono_database::{Change, SharedStore};
use iono_rounds::Signed;
use iono_time::Timestamp;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

/// The kind of the documents, of which each has one reveal.
const REVEALS: &str = "function_reveal";

pub(super) struct SavedReveals {
    version: B256,
    by_call: Mutex<HashMap<B256, SavedReveal>>,
}

#[derive(Serialize, Deserialize)]
struct SavedReveal {
    /// The call's deadline.
    until: Timestamp,
    message: Signed,
}

impl SavedReveals {
    pub(super) async fn load(store: &SharedStore, version: B256) -> Result<Self> {
        let prefix = format!("{version}/");
        let mut by_call = HashMap::new();
        for document in store.documents(REVEALS).await? {
            if let Some(call) = document.key.strip_prefix(&prefix) {
                by_call.insert(call.parse()?, serde_json::from_value(document.body)?);
            }
        }
        Ok(Self { version, by_call: Mutex::new(by_call) })
    }

    pub(super) fn get(&self, call: B256) -> Option<Signed> {
        self.by_call.lock().get(&call).map(|saved| saved.message.clone())
    }

    /// Stores a reveal until the call's deadline.
    pub(super) async fn save(
        &self,
        store: &SharedStore,
        call: B256,
        message: Signed,
        deadline: Timestamp,
    ) -> Result<()> {
        let saved = SavedReveal { until: deadline, message };
        let change = Change::put(REVEALS, self.document_key(call), &saved)?;
        self.by_call.lock().insert(call, saved);
        Ok(store.change(&[change]).await?)
    }

    /// Forgets the reveals whose deadline is before this time. Returns the changes that delete them.
    pub(super) fn forget_overdue(&self, now: Timestamp) -> Vec<Change> {
        let mut by_call = self.by_call.lock();
        let overdue = by_call.extract_if(|_, saved| saved.until < now);
        overdue.map(|(call, _)| Change::delete(REVEALS, self.document_key(call))).collect()
    }

    fn document_key(&self, call: B256) -> String {
        format!("{}/{call}", self.version)
    }
}
