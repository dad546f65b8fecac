//! Sends transactions, each intent once. An intent has an idempotency key that its caller chooses (`bid:42`) and
//! is first written to the journal: submitting the same key again, also after a crash, returns the same
//! transaction. One worker per signing key manages the nonces; a lock file per signing key keeps other daemons
//! out.

mod account;
mod balance;
mod fees;
pub(crate) mod gas;
mod job;
mod lock;
mod next_block;
mod nonce;
pub mod refusal;
mod spent;
mod worker;

use std::collections::BTreeMap;
use std::sync::Arc;

use alloy::primitives::{Address, B256, Bytes, U256};
use alloy::signers::local::PrivateKeySigner;
use iono_database::{Intent, IntentState, SharedStore};
use iono_telemetry::{Health, Shutdown, fail_point};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::{Rpc, SendError, SenderConfig};
pub use nonce::transaction_with_nonce;
pub use spent::{GasOfCalls, GasOfDay, GasSpent};

use job::Job;
use lock::KeyLock;

/// Sends with one key; cheap to clone.
#[derive(Clone)]
pub struct Sender {
    shared: Arc<Shared>,
    is_for_command: bool,
}

/// A mined transaction. If a re-org removes its block, the sender sends it again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MinedTransaction {
    /// The hash of the transaction. Several may have been sent for the intent, and this one was mined.
    pub transaction: B256,
    /// The number of the block that has the transaction.
    pub block: u64,
    /// The hash of the block that has the transaction.
    pub block_hash: B256,
    /// The gas that the transaction used.
    pub gas_used: u64,
    /// Wei paid per unit of gas.
    pub gas_price: u128,
}

struct Shared {
    store: SharedStore,
    address: Address,
    /// Copy of the journal's intents that are neither final nor failed.
    open: Mutex<BTreeMap<String, Intent>>,
    /// Held while the journal and `open` are changed together.
    journal: tokio::sync::Mutex<()>,
    /// Number of changes; wakes the worker and waiting callers.
    changed: watch::Sender<u64>,
    balance: watch::Sender<U256>,
    shutdown: Shutdown,
    _lock: KeyLock,
}

impl Sender {
    /// Takes the key's lock, reads the journal and starts the worker, which stops at `shutdown`. Sends no request
    /// yet.
    ///
    /// # Errors
    /// [`SendError::Locked`] when another process sends with this key; [`SendError::Store`].
    pub async fn start(
        rpc: &Rpc,
        store: SharedStore,
        signer: PrivateKeySigner,
        config: &SenderConfig,
        health: &Health,
        shutdown: &Shutdown,
    ) -> Result<Self, SendError> {
        let address = signer.address();
        let lock = KeyLock::acquire(&config.lock_dir, address)?;
        rpc.heads().restore_scale(crate::BlockScale::stored_in(&store).await?);
        let open = store
            .open_intents(address)
            .await?
            .into_iter()
            .map(|intent| (intent.key.clone(), intent))
            .collect();
        let shared = Arc::new(Shared {
            store,
            address,
            open: Mutex::new(open),
            journal: tokio::sync::Mutex::default(),
            changed: watch::Sender::new(0),
            balance: watch::Sender::default(),
            shutdown: shutdown.clone(),
            _lock: lock,
        });
        let worker = worker::Worker::new(shared.clone(), rpc, signer, config.clone(), health);
        shutdown.spawn("sender", worker.run());
        Ok(Self { shared, is_for_command: false })
    }

    /// The same sender for what a person has asked for. A daemon's own transactions wait until the account can pay for
    /// them. These fail with [`SendError::NoEther`] instead, since days later nobody would expect them.
    #[must_use]
    pub fn for_command(&self) -> Self {
        Self { is_for_command: true, ..self.clone() }
    }

    /// The account that sends.
    #[must_use]
    pub fn address(&self) -> Address {
        self.shared.address
    }

    /// Changes with the account's balance in wei, which is read after each transaction and now and then.
    #[must_use]
    pub fn balance(&self) -> watch::Receiver<U256> {
        self.shared.balance.subscribe()
    }

    /// Sends `data` to `to` once for `key`, and waits until it is mined. If the journal has the key already,
    /// nothing is sent: the outcome of its first transaction is returned. The call is simulated first, so that one
    /// that would revert costs no gas.
    ///
    /// # Errors
    /// [`SendError::Reverted`] when the call reverts; the key then stays failed until [`Sender::forget`].
    pub async fn submit(&self, key: &str, to: Address, data: Bytes) -> Result<MinedTransaction, SendError> {
        fail_point("chain.before_journal");
        let body = Job { is_command: self.is_for_command, ..Job::new(to, data) }.to_json()?;
        let sender = self.shared.address;
        let queued = Intent { key: key.to_owned(), sender, state: IntentState::Queued, nonce: None, body };
        self.shared.record(queued).await?;
        self.outcome(key).await
    }

    /// [`Sender::submit`] that sends again what failed before or is final, since a re-org may have undone it. An
    /// intent in flight continues.
    ///
    /// # Errors
    /// As [`Sender::submit`].
    pub async fn submit_again(
        &self,
        key: &str,
        to: Address,
        data: Bytes,
    ) -> Result<MinedTransaction, SendError> {
        self.forget(key).await?;
        self.submit(key, to, data).await
    }

    /// Waits for the outcome of an intent that is in the journal.
    async fn outcome(&self, key: &str) -> Result<MinedTransaction, SendError> {
        let mut changes = self.shared.changed.subscribe();
        let token = self.shared.shutdown.token();
        loop {
            changes.mark_unchanged();
            let open = self.shared.open.lock().get(key).cloned();
            let intent = match open {
                Some(intent) => intent,
                None => self.shared.store.intent(key).await?.ok_or(SendError::ShuttingDown)?,
            };
            let job = Job::from_intent(&intent)?;
            match intent.state {
                IntentState::Mined | IntentState::Final => return job.mined.ok_or(SendError::ShuttingDown),
                IntentState::Failed if job.lacked_funds => {
                    // Nothing was sent, so the same command may be given again.
                    self.forget(key).await?;
                    return Err(SendError::NoEther(self.address()));
                }
                IntentState::Failed => return Err(SendError::Reverted(job.into_revert())),
                IntentState::Queued | IntentState::Sent => {}
            }
            tokio::select! {
                changed = changes.changed() => changed.map_err(|_| SendError::ShuttingDown)?,
                () = token.cancelled() => return Err(SendError::ShuttingDown),
            }
        }
    }

    /// State of a key in the journal; `None` when it was never submitted.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn state(&self, key: &str) -> Result<Option<IntentState>, SendError> {
        // A change reaches the journal before its copy in memory. Without the lock, a caller could see a state here that
        // `submit` and `open_count` do not know yet.
        let _guard = self.shared.journal.lock().await;
        Ok(self.shared.store.intent(key).await?.map(|intent| intent.state))
    }

    /// Deletes a key that is final or failed, so that it can be submitted again. An open one stays.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn forget(&self, key: &str) -> Result<(), SendError> {
        match self.state(key).await? {
            Some(state) if !state.is_open() => Ok(self.shared.store.forget_intent(key).await?),
            _ => Ok(()),
        }
    }

    /// Number of intents that are neither final nor failed.
    #[must_use]
    pub fn open_count(&self) -> usize {
        self.shared.open.lock().len()
    }
}

impl Shared {
    fn notify_changed(&self) {
        self.changed.send_modify(|count| *count += 1);
    }

    /// Writes a new intent to the journal and passes it to the worker, unless the journal has a closed one of its
    /// key.
    async fn record(&self, intent: Intent) -> Result<(), iono_database::StoreError> {
        let _guard = self.journal.lock().await;
        let stored = self.store.record_intent(&intent).await?;
        fail_point("chain.after_journal");
        if stored.state.is_open() {
            self.open.lock().entry(stored.key.clone()).or_insert(stored);
            self.notify_changed();
        }
        Ok(())
    }

    /// Writes an intent to the journal and then to memory.
    async fn update(&self, intent: Intent) -> Result<(), iono_database::StoreError> {
        let _guard = self.journal.lock().await;
        self.store.update_intent(&intent).await?;
        let mut open = self.open.lock();
        if intent.state.is_open() {
            open.insert(intent.key.clone(), intent);
        } else {
            open.remove(&intent.key);
        }
        drop(open);
        self.notify_changed();
        Ok(())
    }
}
