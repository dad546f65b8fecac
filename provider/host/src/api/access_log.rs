//! Keeps the record of accesses to each lease in the daemon's store, for its tenant to read (SP-54).
//!
//! Requests only add to a list in memory, which is saved in the background. So a slow store delays no request, and
//! nobody decides by the number of its requests how often the store is written.

mod history;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use iono_database::{Change, SharedStore, StoreError};
use iono_lease_api::{AccessRecord, ApiError, Audit, LeaseAccesses, LogAudit, Outcome};
use iono_primitives::LeaseId;
use iono_tasks::Periodic;
use iono_time::{Timestamp, days};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

use self::history::{History, List};
use crate::node::HostNode;

/// How long a record is kept once its lease has ended and nobody uses it.
const RETENTION: Duration = days(30);
const SAVE_ALLOWED_EVERY: Duration = Duration::from_secs(1);
const SAVE_REFUSED_EVERY: Duration = Duration::from_secs(30);
const PRUNE_EVERY: Duration = Duration::from_hours(1);
/// The namespace with an [`Expiry`] for each record, so that pruning need not read the records.
const EXPIRIES: &str = "accesses-expiry";

fn namespace(list: List) -> &'static str {
    match list {
        List::Allowed => "accesses-allowed",
        List::Refused => "accesses-refused",
    }
}

/// When a lease's record is deleted.
#[derive(Serialize, Deserialize)]
struct Expiry {
    lease: LeaseId,
    /// When the record expires.
    at: Timestamp,
}

fn renew(lease: LeaseId, now: Timestamp) -> Result<Change, StoreError> {
    Change::put(EXPIRIES, lease, &Expiry { lease, at: now + RETENTION })
}

/// Names one list of one lease.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct ListId {
    lease: LeaseId,
    list: List,
}

/// The records of all leases of a host.
pub(crate) struct AccessLog {
    store: SharedStore,
    shutdown: CancellationToken,
    /// The leases that have a record. Refusals about others are only logged, since anybody can name any number.
    recorded: Mutex<HashSet<LeaseId>>,
    unsaved: Mutex<HashMap<ListId, History>>,
    /// Held while entries move from `unsaved` to the store, so that a reader sees each of them once.
    saving: tokio::sync::Mutex<()>,
}

impl AccessLog {
    pub(crate) fn new(store: SharedStore, shutdown: CancellationToken) -> Self {
        Self {
            store,
            shutdown,
            recorded: Mutex::default(),
            unsaved: Mutex::default(),
            saving: tokio::sync::Mutex::default(),
        }
    }

    /// Saves new entries and deletes old records, until the shutdown.
    pub(crate) async fn run(self: Arc<Self>, node: Arc<HostNode>) {
        tokio::join!(
            self.save_regularly(List::Allowed, SAVE_ALLOWED_EVERY),
            self.save_regularly(List::Refused, SAVE_REFUSED_EVERY),
            self.prune_regularly(&node),
        );
    }

    async fn save_regularly(&self, list: List, pause: Duration) {
        let mut rounds = Periodic::starting_after_pause(pause).until(&self.shutdown);
        while rounds.next().await {
            self.save(list).await;
        }
        self.save(list).await;
    }

    async fn prune_regularly(&self, node: &HostNode) {
        let mut rounds = Periodic::starting_now(PRUNE_EVERY).until(&self.shutdown);
        while rounds.next().await {
            let current = node.market().leases().keys().copied().collect();
            if let Err(error) = self.prune(&current, Timestamp::now()).await {
                tracing::warn!(%error, "old records of accesses are not deleted yet");
            }
        }
    }

    /// Saves this list of all leases. What cannot be saved stays in memory for the next attempt.
    async fn save(&self, list: List) {
        let changed: Vec<ListId> = self.unsaved.lock().keys().filter(|id| id.list == list).copied().collect();
        for id in changed {
            let _saving = self.saving.lock().await;
            let Some(mut new) = self.unsaved.lock().remove(&id) else { continue };
            if let Err(error) = self.append_stored(id, new.clone()).await {
                tracing::warn!(lease = %id.lease, %error, "the record of accesses is not saved yet");
                let mut unsaved = self.unsaved.lock();
                new.append(list, unsaved.remove(&id).unwrap_or_default());
                unsaved.insert(id, new);
            }
        }
    }

    async fn append_stored(&self, id: ListId, new: History) -> Result<(), StoreError> {
        let mut history = self.stored(id).await?;
        history.append(id.list, new);
        let mut changes = vec![Change::put(namespace(id.list), id.lease, &history)?];
        if id.list == List::Allowed {
            changes.push(renew(id.lease, Timestamp::now())?);
        }
        self.store.change(&changes).await
    }

    async fn stored(&self, id: ListId) -> Result<History, StoreError> {
        match self.store.document(namespace(id.list), &id.lease.to_string()).await? {
            Some(document) => document.parse(),
            None => Ok(History::default()),
        }
    }

    async fn read(&self, id: ListId) -> Result<History, ApiError> {
        let _saving = self.saving.lock().await;
        let mut history = self.stored(id).await.map_err(|error| ApiError::internal(&error))?;
        let unsaved = self.unsaved.lock().get(&id).cloned();
        history.append(id.list, unsaved.unwrap_or_default());
        Ok(history)
    }

    /// Keeps the records of the `current` leases, and deletes the others once they have expired.
    async fn prune(&self, current: &HashSet<LeaseId>, now: Timestamp) -> Result<(), StoreError> {
        let _saving = self.saving.lock().await;
        self.recorded.lock().extend(current);
        let mut changes = current.iter().map(|lease| renew(*lease, now)).collect::<Result<Vec<_>, _>>()?;
        for document in self.store.documents(EXPIRIES).await? {
            let Expiry { lease, at } = document.parse()?;
            if now < at || current.contains(&lease) {
                self.recorded.lock().insert(lease);
                continue;
            }
            self.recorded.lock().remove(&lease);
            self.unsaved.lock().remove(&ListId { lease, list: List::Refused });
            let namespaces = [EXPIRIES, namespace(List::Allowed), namespace(List::Refused)];
            changes.extend(namespaces.map(|namespace| Change::delete(namespace, lease)));
        }
        self.store.change(&changes).await
    }
}

#[async_trait]
impl Audit for AccessLog {
    async fn record(&self, record: AccessRecord) {
        let lease = record.lease;
        let list = match record.outcome {
            Outcome::Allowed | Outcome::CutOff(_) => List::Allowed,
            Outcome::Refused(_) => List::Refused,
        };
        if list == List::Allowed {
            self.recorded.lock().insert(lease);
        }
        if self.recorded.lock().contains(&lease) {
            self.unsaved.lock().entry(ListId { lease, list }).or_default().add(list, (&record).into());
        }
        LogAudit.record(record).await;
        // The server finishes its last requests after the background task has ended.
        if self.shutdown.is_cancelled() {
            self.save(list).await;
        }
    }

    async fn accesses(&self, lease: LeaseId) -> Result<LeaseAccesses, ApiError> {
        let allowed = self.read(ListId { lease, list: List::Allowed }).await?;
        let refused = self.read(ListId { lease, list: List::Refused }).await?;
        let mut record = LeaseAccesses::default();
        record.accesses.extend(allowed.entries);
        record.accesses.extend(refused.entries);
        record.accesses.sort_by_key(|entry| entry.first_at);
        record.dropped_allowed = allowed.dropped;
        record.dropped_refused = refused.dropped;
        Ok(record)
    }
}

#[cfg(test)]
mod tests;
