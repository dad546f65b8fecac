//! What the concurrent reads and writes of one process share: memory, commits and looks at the journal's head.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

use iono_client::{ErrorContext as _, ErrorKind, Result};
use iono_vault::MAX_PIECE_BYTES;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

use crate::vault::Vault;
use crate::write::{MAX_WRITE_BYTES, Write, WriteError};

/// For slices that fill or are uploaded.
const WRITE_MEMORY: usize = 80 << 20;
/// For reading ahead.
const READ_MEMORY: usize = 32 << 20;

pub(crate) struct Work {
    write_memory: Arc<Semaphore>,
    pub(crate) read_memory: Arc<Semaphore>,
    waiting: Mutex<VecDeque<Waiting>>,
    /// Held while a commit is made.
    pub(crate) turn: tokio::sync::Mutex<()>,
    refreshes: AtomicU64,
    /// The number of the last refresh that has ended, and how.
    refreshed: tokio::sync::Mutex<(u64, Result<()>)>,
}

struct Waiting {
    write: Write,
    record_bytes: usize,
    answer: oneshot::Sender<Result<(), WriteError>>,
}

impl Default for Work {
    fn default() -> Self {
        Self {
            write_memory: Arc::new(Semaphore::new(WRITE_MEMORY)),
            read_memory: Arc::new(Semaphore::new(READ_MEMORY)),
            waiting: Mutex::default(),
            turn: tokio::sync::Mutex::default(),
            refreshes: AtomicU64::new(0),
            refreshed: tokio::sync::Mutex::new((0, Ok(()))),
        }
    }
}

impl Work {
    /// For at most a slice.
    pub(crate) async fn reserve_for_writing(&self, bytes: usize) -> OwnedSemaphorePermit {
        let memory = Arc::clone(&self.write_memory).acquire_many_owned(bytes as u32).await;
        memory.expect("the semaphore is never closed")
    }

    /// The writes that fit one commit and one shared slice, without those whose callers have left.
    fn next_batch(&self) -> Vec<Waiting> {
        let (mut waiting, mut record, mut tails) = (self.waiting.lock(), 0, 0);
        waiting.retain(|next| !next.answer.is_closed());
        let fitting = waiting.iter().take_while(|next| {
            (record, tails) = (record + next.record_bytes, tails + next.write.tail_bytes());
            record <= MAX_WRITE_BYTES && tails <= MAX_PIECE_BYTES as usize
        });
        let count = fitting.count();
        waiting.drain(..count).collect()
    }
}

impl Vault {
    /// A secret for local access, which follows from the vault's keys and does not reveal them.
    #[must_use]
    pub fn secret(&self, purpose: &'static str) -> [u8; 32] {
        blake3::derive_key(purpose, self.keys.signing.seed())
    }

    /// Returns when enough holders have synced the write's commit and each of its slices. Writes that arrive while a
    /// commit is made share the next one, and succeed or fail each for itself.
    pub async fn write(self: &Arc<Self>, write: Write) -> Result<(), WriteError> {
        let (record_bytes, (answer, outcome)) = (require_fit(&write)?, oneshot::channel());
        self.work.waiting.lock().push_back(Waiting { write, record_bytes, answer });
        let vault = Arc::clone(self);
        // A caller that leaves must not interrupt the commit of the others. There is a task for each write, and
        // each takes at least one if any waits.
        tokio::spawn(async move {
            let _turn = vault.work.turn.lock().await;
            let (writes, answers): (Vec<_>, Vec<_>) =
                vault.work.next_batch().into_iter().map(|next| (next.write, next.answer)).unzip();
            if !writes.is_empty() {
                let outcomes = vault.commit_all(writes).await;
                answers.into_iter().zip(outcomes).for_each(|(answer, outcome)| drop(answer.send(outcome)));
            }
        });
        outcome.await.or_fail(ErrorKind::Failed, "the commit was interrupted")?
    }

    /// Makes all that any client has written so far visible. Concurrent calls share one [`Vault::refresh`].
    pub async fn catch_up(&self) -> Result<()> {
        let begun_before = self.work.refreshes.load(SeqCst);
        let mut last = self.work.refreshed.lock().await;
        if last.0 <= begun_before {
            let number = self.work.refreshes.fetch_add(1, SeqCst) + 1;
            *last = (number, self.refresh().await);
        }
        last.1.clone()
    }
}

/// What the write adds to a commit, if one can hold it.
pub(crate) fn require_fit(write: &Write) -> Result<usize, WriteError> {
    let bytes = write.record_bytes();
    if bytes > MAX_WRITE_BYTES || write.tail_bytes() > MAX_PIECE_BYTES as usize {
        return Err(WriteError::TooLarge("the changes do not fit one commit"));
    }
    Ok(bytes)
}
