//! Lets concurrent writes share a commit, and concurrent reads a look at the head.

use crate::vault::Vault;
use crate::work::{Waiting, require_fit};
use crate::write::{Write, WriteError};
use iono_client::{ErrorContext as _, ErrorKind, Result};
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use tokio::sync::oneshot;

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
