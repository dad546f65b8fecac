//! Orders a vault's commits, and copies them to all its holders or back from them.

mod catch_up;
mod replicate;

use std::collections::BTreeSet;
use std::sync::Arc;

use iono_storage_api::{Acknowledgements, Code, Refusal};
use iono_telemetry::fail_point;
use iono_vault::{Commit, Head, Signed};
use tokio::sync::Mutex;

use self::catch_up::catch_up;
pub(crate) use self::replicate::push;
use self::replicate::replicate;
use crate::vault::Vault;

pub(crate) struct Journal {
    vault: Arc<Vault>,
    /// Whether the index has all commits that the holders have. It is false at the start, since a backup may have been
    /// restored. The lock is held while the journal grows.
    is_caught_up: Mutex<bool>,
}

impl Journal {
    pub(crate) fn new(vault: Arc<Vault>) -> Self {
        Self { vault, is_caught_up: Mutex::new(false) }
    }

    /// Notes that holders may have commits that the index lacks, so that they are asked before its next use.
    pub(crate) async fn mark_outdated(&self) {
        *self.is_caught_up.lock().await = false;
    }

    /// The journal's last commit, after the index has taken from the holders what it lacks.
    pub(crate) async fn current_head(&self) -> Result<Head, Refusal> {
        let mut is_caught_up = self.is_caught_up.lock().await;
        if !*is_caught_up {
            catch_up(&self.vault).await?;
            *is_caught_up = true;
        }
        self.vault.index.commits.head().await
    }

    /// Appends a commit and has the holders sync it. `commit` and `head` come from checking `signed`.
    pub(crate) async fn append(
        &self,
        signed: Signed<Commit>,
        commit: &Commit,
        head: Head,
    ) -> Result<Acknowledgements, Refusal> {
        let commits = &self.vault.index.commits;
        let mut is_caught_up = self.is_caught_up.lock().await;
        if !*is_caught_up || commit.previous.number > commits.head().await?.number {
            catch_up(&self.vault).await?;
            *is_caught_up = true;
        }
        let stored = commits.store(&[signed], &self.vault.descriptor()).await;
        drop(is_caught_up);
        fail_point("indexer.after_commit");
        if let Err(refusal) = stored {
            if refusal.code == Code::Conflict {
                // The client reads the other commit from the holders, so they must have it.
                replicate(&self.vault, commits.head().await?, BTreeSet::new()).await?;
            }
            return Err(refusal);
        }

        let holders_of_slices = commit.added.iter().flat_map(|slice| &slice.holders).copied().collect();
        let acknowledgements = replicate(&self.vault, head, holders_of_slices).await;
        fail_point("indexer.after_push");
        metrics::counter!("iono_indexer_commits_total").increment(1);
        acknowledgements
    }
}
