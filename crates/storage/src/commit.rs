//! Appends to the journal.

use std::time::Duration;

use iono_client::Result;
use iono_storage_api::{Code, Refusal};
use iono_vault::{Change, Slice};
use tokio::time::Instant;

use crate::vault::Vault;

/// How long a commit is tried while the indexer or holders do not answer, or other clients come first.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(45);

impl Vault {
    /// Appends the changes to the journal. Returns when enough holders have synced the commit and each of its slices.
    pub async fn commit(&self, added: &[Slice], changes: &[Change]) -> Result<()> {
        let (mut deadline, mut commit) =
            (Instant::now() + COMMIT_TIMEOUT, self.index.prepare(added, changes).await?);
        let mut pause = Duration::from_millis(20);
        let held = loop {
            let refusal = match self.append(&commit).await {
                Ok(held) => break held,
                Err(refusal) => refusal,
            };
            if !matches!(refusal.code, Code::Conflict | Code::Unavailable) || Instant::now() > deadline {
                let failure = self.indexer_failure(refusal);
                let hint = failure
                    .hint
                    .clone()
                    .unwrap_or("the change may still appear; repeat the command".to_owned());
                return Err(failure.hint(hint));
            }
            tokio::time::sleep(pause.mul_f64(rand::random())).await;
            pause = (pause * 2).min(Duration::from_secs(2));
            // Any other failure may have left the commit in the journal, so the same one is sent again.
            if refusal.code == Code::Conflict {
                self.sync().await?;
                let (lost, own) = commit.check(&self.keys.signing.public()).map_err(Refusal::from)?;
                // An indexer that lies must not get the slices added twice.
                if !self.index.has(own).await? && self.index.head().await? != lost.previous {
                    (deadline, commit) =
                        (Instant::now() + COMMIT_TIMEOUT, self.index.prepare(added, changes).await?);
                }
            }
        };
        self.index.apply(&[commit]).await?;
        for slice in added {
            self.complete(slice, &held).await?;
        }
        Ok(())
    }
}
