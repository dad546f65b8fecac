//! What the concurrent reads and writes of one process share: memory, commits and looks at the journal's head.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use iono_client::Result;
use iono_vault::MAX_PIECE_BYTES;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

use crate::write::{MAX_WRITE_BYTES, Write, WriteError};

/// For slices that fill or are uploaded.
const WRITE_MEMORY: usize = 80 << 20;
/// For reading ahead.
const READ_MEMORY: usize = 32 << 20;

pub(crate) struct Work {
    write_memory: Arc<Semaphore>,
    pub(crate) read_memory: Arc<Semaphore>,
    pub(crate) waiting: Mutex<VecDeque<Waiting>>,
    /// Held while a commit is made.
    pub(crate) turn: tokio::sync::Mutex<()>,
    pub(crate) refreshes: AtomicU64,
    /// The number of the last refresh that has ended, and how.
    pub(crate) refreshed: tokio::sync::Mutex<(u64, Result<()>)>,
}

pub(crate) struct Waiting {
    pub(crate) write: Write,
    pub(crate) record_bytes: usize,
    pub(crate) answer: oneshot::Sender<Result<(), WriteError>>,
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
    pub(crate) fn next_batch(&self) -> Vec<Waiting> {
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

/// What the write adds to a commit, if one can hold it.
pub(crate) fn require_fit(write: &Write) -> Result<usize, WriteError> {
    let bytes = write.record_bytes();
    if bytes > MAX_WRITE_BYTES || write.tail_bytes() > MAX_PIECE_BYTES as usize {
        return Err(WriteError::TooLarge("the changes do not fit one commit"));
    }
    Ok(bytes)
}
