//! A daemon's store: its cache of the chain, the journal of its transactions, and its own documents.
//!
//! The cache has the hashes of blocks and the contracts' logs, and its cursor is the last block that was stored. The
//! journal holds intents: calls that the daemon wants sent once, each under a key such as `bid:42`. A document is a
//! JSON value with the daemon's own state, under a namespace and a key.

mod error;
mod model;
mod postgres;
mod sql;
mod sqlite;

use std::path::Path;
use std::sync::Arc;

use alloy_primitives::Address;
use async_trait::async_trait;

pub use error::StoreError;
pub use model::{Batch, BlockRef, Change, Document, Intent, IntentState, LogQuery, StoredLog};

/// A store that many tasks share.
pub type SharedStore = Arc<dyn Store>;

/// A daemon's store, in SQLite or Postgres. Every method is one transaction: it takes effect completely or not at all.
#[async_trait]
pub trait Store: Send + Sync + 'static {
    /// Binds a new store to one deployment (such as chain id and a contract's address) and refuses any other
    /// later, so that a cache never has data of two chains.
    async fn bind_chain(&self, identity: &str) -> Result<(), StoreError>;

    /// Binds a new store to one kind of daemon and refuses any other later: they would share cursor and documents.
    async fn bind_role(&self, role: &str) -> Result<(), StoreError>;
    /// Locks the store against other daemons until it is dropped: [`StoreError::Busy`] when another one has
    /// claimed it. Commands that run beside a daemon need no claim. On Postgres a broken connection can lose the
    /// claim to another daemon; writes then fail with [`StoreError::ClaimLost`].
    async fn claim(&self) -> Result<(), StoreError>;

    /// The last block that was applied.
    async fn cursor(&self) -> Result<Option<BlockRef>, StoreError>;
    /// Applied blocks that are still stored, highest first.
    async fn blocks(&self) -> Result<Vec<BlockRef>, StoreError>;
    /// Applies a range of blocks: their logs, their hashes, and the caller's own changes. Idempotent, since it may
    /// have been written although it returned an error (when the connection to the database broke) or the process
    /// was killed. A power failure may undo the last of these transactions completely, the cursor included: the
    /// chain is then read again from there.
    async fn apply(&self, batch: &Batch<'_>) -> Result<(), StoreError>;
    /// Deletes blocks and logs above `to`, and makes the caller's own changes.
    async fn rollback(&self, to: u64, changes: &[Change]) -> Result<(), StoreError>;
    /// Stored logs in the chain's order.
    async fn logs(&self, query: &LogQuery) -> Result<Vec<StoredLog>, StoreError>;
    /// Deletes logs of blocks below `block`, but not those of the contract `except`; returns their number.
    async fn prune_logs(&self, block: u64, except: Option<Address>) -> Result<u64, StoreError>;

    /// Stores an intent unless its key exists already; returns the stored one in both cases.
    async fn record_intent(&self, intent: &Intent) -> Result<Intent, StoreError>;
    /// Replaces the stored intent of the same key.
    async fn update_intent(&self, intent: &Intent) -> Result<(), StoreError>;
    /// Reads the intent with this idempotency key, if the journal has one.
    async fn intent(&self, key: &str) -> Result<Option<Intent>, StoreError>;
    /// Intents of a sender that are not final yet, lowest nonce first and those without one last.
    async fn open_intents(&self, sender: Address) -> Result<Vec<Intent>, StoreError>;
    /// Deletes an intent, so that its key can be used again.
    async fn forget_intent(&self, key: &str) -> Result<(), StoreError>;

    /// Reads the document with this key in a namespace, if it exists.
    async fn document(&self, namespace: &str, key: &str) -> Result<Option<Document>, StoreError>;
    /// Reads all documents of a namespace, ordered by key.
    async fn documents(&self, namespace: &str) -> Result<Vec<Document>, StoreError>;
    /// Writes and deletes documents in one transaction.
    async fn change(&self, changes: &[Change]) -> Result<(), StoreError>;
}

/// Opens the store of a `role`, such as "provider", and brings its schema up to date. `url` is `sqlite:PATH`
/// (created if missing), `sqlite::memory:` or `postgres://…`.
///
/// # Errors
/// [`StoreError`] when the URL is none of these, the database does not answer, its schema is newer than this
/// program, or it belongs to a daemon of another kind.
pub async fn connect(url: &str, role: &str) -> Result<SharedStore, StoreError> {
    if let Some(path) = sqlite_path(url) {
        let in_file = |error: StoreError| error.in_file(Path::new(path));
        let store = sqlite::SqliteStore::open(path).await.map_err(in_file)?;
        store.bind_role(role).await.map_err(in_file)?;
        Ok(Arc::new(store))
    } else if url.starts_with("postgres://") || url.starts_with("postgresql://") {
        let store = postgres::PostgresStore::open(url).await?;
        store.bind_role(role).await?;
        Ok(Arc::new(store))
    } else {
        Err(StoreError::UnknownDatabase)
    }
}

/// The path in the URL of a store, or `None` if that is not in SQLite.
#[must_use]
pub fn sqlite_path(url: &str) -> Option<&str> {
    let path = url.strip_prefix("sqlite:")?;
    Some(path.strip_prefix("//").unwrap_or(path))
}
