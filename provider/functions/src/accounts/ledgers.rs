//! The ledgers of all accounts of one version, and their documents in the provider's database.
//!
//! A *ledger* has what each node has earned from one *account*, which is a budget between two withdrawals.

use std::collections::{HashMap, HashSet};

use alloy::primitives::B256;
use anyhow::Result;
use iono_database::{Change, SharedStore};
use iono_rounds::{Account, Call};
use iono_time::Timestamp;
use parking_lot::Mutex;

use super::ledger::Ledger;

/// The kind of the documents, of which each has one ledger.
const LEDGERS: &str = "function_ledger";

pub(crate) struct Ledgers {
    version: B256,
    by_account: Mutex<HashMap<Account, Ledger>>,
    /// Accounts whose ledger was changed or removed since the last save.
    unsaved: Mutex<HashSet<Account>>,
    /// For each account, the time of the latest call that was counted before this start.
    counted_until: HashMap<Account, Timestamp>,
}

impl Ledgers {
    pub(super) async fn load(store: &SharedStore, version: B256) -> Result<Self> {
        let prefix = version.to_string();
        let mut by_account = HashMap::new();
        let mut counted_until = HashMap::new();
        for document in store.documents(LEDGERS).await? {
            if document.key.starts_with(&prefix) {
                let ledger: Ledger = serde_json::from_value(document.body)?;
                counted_until.insert(ledger.account(), ledger.latest);
                by_account.insert(ledger.account(), ledger);
            }
        }
        Ok(Self { version, by_account: Mutex::new(by_account), unsaved: Mutex::default(), counted_until })
    }

    /// Whether the stored ledger may have counted this call before a restart.
    pub(crate) fn may_have_counted(&self, call: &Call) -> bool {
        self.counted_until.get(&call.account).is_some_and(|latest| call.timestamp() <= *latest)
    }

    pub(super) fn contains(&self, account: &Account) -> bool {
        self.by_account.lock().contains_key(account)
    }

    /// Reads from an account's ledger, if it has one.
    pub(super) fn read<T>(&self, account: &Account, read: impl FnOnce(&Ledger) -> T) -> Option<T> {
        self.by_account.lock().get(account).map(read)
    }

    /// A copy of all ledgers.
    pub(crate) fn snapshot(&self) -> Vec<Ledger> {
        self.by_account.lock().values().cloned().collect()
    }

    /// Changes the ledger of a call's account, and opens one if there is none.
    pub(crate) fn change(&self, call: &Call, node_count: usize, change: impl FnOnce(&mut Ledger)) {
        let mut by_account = self.by_account.lock();
        change(by_account.entry(call.account).or_insert_with(|| Ledger::new(*call, node_count)));
        drop(by_account);
        self.unsaved.lock().insert(call.account);
    }

    pub(crate) fn remove(&self, account: &Account) {
        self.by_account.lock().remove(account);
        self.unsaved.lock().insert(*account);
    }

    /// Stores the changed ledgers, in one transaction with `changes`.
    pub(crate) async fn save_with(&self, store: &SharedStore, mut changes: Vec<Change>) -> Result<()> {
        let unsaved = std::mem::take(&mut *self.unsaved.lock());
        for account in &unsaved {
            let key = self.document_key(account);
            let change = match self.by_account.lock().get(account) {
                Some(ledger) => Change::put(LEDGERS, key, ledger)?,
                None => Change::delete(LEDGERS, key),
            };
            changes.push(change);
        }
        if changes.is_empty() {
            return Ok(());
        }
        if let Err(error) = store.change(&changes).await {
            self.unsaved.lock().extend(unsaved);
            return Err(error.into());
        }
        Ok(())
    }

    /// The changes that delete all documents of this version's ledgers.
    pub(crate) fn deletions(&self) -> Vec<Change> {
        let mut accounts: Vec<Account> = self.by_account.lock().keys().copied().collect();
        // A ledger that was removed since the last save still has its document.
        accounts.extend(self.unsaved.lock().iter());
        accounts.iter().map(|account| Change::delete(LEDGERS, self.document_key(account))).collect()
    }

    fn document_key(&self, account: &Account) -> String {
        // The version implies the function, so the budget's id is made without one.
        format!("{}/{}/{}", self.version, account.budget(B256::ZERO), account.epoch)
    }
}
