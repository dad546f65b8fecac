//! Makes what other clients have written visible in an open vault.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use iono_client::Result;
use tokio::sync::Mutex;

use crate::journal::Journal;
use crate::terms::CurrentTerms;

/// Looks for new commits, and lets concurrent readers share one look.
pub(crate) struct Refresher {
    journal: Arc<Journal>,
    terms: Arc<CurrentTerms>,
    /// The number of shared refreshes that have begun.
    begun: AtomicU64,
    /// The lock is held while a shared refresh runs.
    last: Mutex<EndedRefresh>,
}

struct EndedRefresh {
    number: u64,
    outcome: Result<()>,
}

impl Refresher {
    pub(crate) fn new(journal: Arc<Journal>, terms: Arc<CurrentTerms>) -> Self {
        let last = EndedRefresh { number: 0, outcome: Ok(()) };
        Self { journal, terms, begun: AtomicU64::new(0), last: Mutex::new(last) }
    }

    /// Asks the indexer for the journal's head. The holders are asked only if that is new, or the indexer fails.
    pub(crate) async fn refresh(&self) -> Result<()> {
        self.terms.reload_if_stale().await;
        if let Ok(state) = self.terms.indexer_state().await
            && self.journal.index.knows(state.head).await?
        {
            return Ok(());
        }
        self.journal.sync().await?;
        Ok(())
    }

    /// Returns the outcome of a refresh that began after this call. An earlier one could have missed a write.
    pub(crate) async fn catch_up(&self) -> Result<()> {
        let begun_before = self.begun.load(Ordering::SeqCst);
        let mut last = self.last.lock().await;
        if last.number <= begun_before {
            let number = self.begun.fetch_add(1, Ordering::SeqCst) + 1;
            let outcome = self.refresh().await;
            *last = EndedRefresh { number, outcome };
        }
        last.outcome.clone()
    }
}
