//! What a vault's rounds and its owner's requests tell each other.
//!
//! A *registration* is the owner's request that gives the indexer the vault's descriptor, for the first time or again.
//! Each starts an audit round, and the vault is *settled* once that round has audited the holders.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::Notify;

pub(crate) struct Progress {
    /// Counts the vault's registrations. The start of the indexer is the first.
    registration: AtomicU64,
    /// The value that `registration` had at the beginning of the last round that has audited the holders.
    settled_registration: AtomicU64,
    registered_at: Mutex<Instant>,
    /// What the rounds could not do, for the owner to see.
    problem: Mutex<Option<String>>,
    new_registration: Notify,
}

impl Progress {
    pub(crate) fn new() -> Self {
        Self {
            registration: AtomicU64::new(1),
            settled_registration: AtomicU64::new(0),
            registered_at: Mutex::new(Instant::now()),
            problem: Mutex::default(),
            new_registration: Notify::new(),
        }
    }

    /// Forgets the problem of the last registration, and notes the time of a new one.
    pub(crate) fn begin_registration(&self) {
        self.set_problem(None);
        *self.registered_at.lock() = Instant::now();
    }

    /// Counts a registration, and has an audit round begin for it.
    pub(crate) fn finish_registration(&self) {
        self.registration.fetch_add(1, SeqCst);
        self.new_registration.notify_one();
    }

    pub(crate) async fn wait_for_registration(&self) {
        self.new_registration.notified().await;
    }

    pub(crate) fn registration(&self) -> u64 {
        self.registration.load(SeqCst)
    }

    pub(crate) fn time_since_registration(&self) -> Duration {
        self.registered_at.lock().elapsed()
    }

    pub(crate) fn note_settled(&self, registration: u64) {
        self.settled_registration.store(registration, SeqCst);
    }

    /// Whether the holders have been audited in a round that began after the last registration.
    pub(crate) fn is_settled(&self) -> bool {
        self.settled_registration.load(SeqCst) == self.registration()
    }

    pub(crate) fn problem(&self) -> Option<String> {
        self.problem.lock().clone()
    }

    pub(crate) fn set_problem(&self, problem: Option<String>) {
        *self.problem.lock() = problem;
    }
}
