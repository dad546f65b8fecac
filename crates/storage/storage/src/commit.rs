//! Appends to the journal.

use std::collections::BTreeMap;
use std::time::Duration;

use iono_client::{Error, ErrorKind, Result};
use iono_storage_api::Code;
use iono_vault::{Change, Extent, Head, Slice};
use tokio::time::Instant;

use crate::prepare::Prepared;
use crate::vault::Vault;
use crate::work::require_fit;
use crate::write::{Write, WriteError};

/// How long a commit is tried while the indexer or holders do not answer.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(45);
/// Holders keep slices for a week without a commit, and a laptop can sleep for longer.
const MAX_UPLOAD_AGE: Duration = Duration::from_secs(3 * 86_400);

type Outcomes = Vec<Result<(), WriteError>>;

impl Vault {
    /// Appends the changes to the journal, without conditions. Returns when enough holders have synced the commit and
    /// each of its slices. Slices that no object uses are left out, and an object that names a freed one is refused.
    pub async fn commit(&self, added: &[Slice], changes: &[Change]) -> Result<()> {
        let write = Write { added: added.to_vec(), changes: changes.to_vec(), ..Write::default() };
        require_fit(&write)?;
        let _turn = self.work.turn.lock().await;
        Ok(self.commit_all(vec![write]).await.into_iter().collect::<Result<(), _>>()?)
    }

    /// Makes one commit of the writes whose conditions hold. The caller has the turn.
    pub(crate) async fn commit_all(&self, mut writes: Vec<Write>) -> Outcomes {
        let packed = self.pack_tails(&mut writes).await;
        let mut outcomes: Outcomes = Vec::new();
        writes.retain(|write| {
            let age = write.began_at.and_then(|time| time.elapsed().ok()).unwrap_or_default();
            let outcome = match &packed {
                Err(failure) if !write.tails.is_empty() => Err(failure.clone()),
                _ if age > MAX_UPLOAD_AGE => {
                    Err(Error::new(ErrorKind::Timeout, "the upload took more than three days")
                        .hint("repeat it"))
                }
                _ => Ok(()),
            };
            outcomes.push(outcome.map_err(WriteError::Failed));
            outcomes.last().is_some_and(Result::is_ok)
        });
        if writes.is_empty() {
            return outcomes;
        }
        let decided = self.append_writes(&writes).await.unwrap_or_else(|failure| {
            self.index.note_sent([Head::default(); 2]);
            writes.iter().map(|_| Err(failure.clone().into())).collect()
        });
        outcomes
            .iter_mut()
            .filter(|outcome| outcome.is_ok())
            .zip(decided)
            .for_each(|(outcome, decided)| *outcome = decided);
        outcomes
    }

    /// Stores the tails of all objects as one slice.
    async fn pack_tails(&self, writes: &mut [Write]) -> Result<()> {
        let mut data = Vec::with_capacity(writes.iter().map(Write::tail_bytes).sum());
        writes.iter().flat_map(|write| &write.tails).for_each(|(_, tail)| data.extend_from_slice(tail));
        if data.is_empty() {
            return Ok(());
        }
        let (slice, mut end) = (self.store_slice(data.into()).await?, 0);
        for write in writes.iter_mut().filter(|write| !write.tails.is_empty()) {
            for (number, tail) in write.tails.drain(..) {
                let range = end..end + tail.len() as u32;
                end = range.end;
                if let Change::Put(_, object) = &mut write.changes[number] {
                    object.parts[0].extents.push(Extent { root: slice.piece.root, range });
                }
            }
            write.added.push(slice.clone());
            write.memory.clear();
        }
        Ok(())
    }

    async fn append_writes(&self, writes: &[Write]) -> Result<Outcomes> {
        loop {
            let Prepared { mut outcomes, draft, commit, added } = self.prepare(writes).await?;
            let Some(commit) = commit else {
                // A refusal counts only if the index was up to date, which a commit would have proven.
                self.refresh().await?;
                if self.index.head().await? == draft.base {
                    return Ok(outcomes);
                }
                continue;
            };
            self.index.note_sent([draft.base, draft.head()]);
            let (deadline, mut pause) = (Instant::now() + COMMIT_TIMEOUT, Duration::from_millis(20));
            let held = loop {
                let refusal = match self.append(&commit).await {
                    Ok(held) => break Some(held),
                    Err(refusal) => refusal,
                };
                if !matches!(refusal.code, Code::Conflict | Code::Unavailable) || Instant::now() > deadline {
                    let failure = self.indexer_failure(refusal);
                    let hint = failure.hint.clone();
                    return Err(
                        failure.hint(hint.unwrap_or("the change may still appear; repeat it".to_owned()))
                    );
                }
                tokio::time::sleep(pause.mul_f64(rand::random())).await;
                pause = (pause * 2).min(Duration::from_secs(2));
                // The commit may be in the journal, so the same one is sent again until the holders show another in
                // its place. An indexer that lies must not get the writes made twice.
                if refusal.code == Code::Conflict {
                    self.sync().await?;
                    if self.index.head().await? != draft.base && !self.index.has(draft.head()).await? {
                        break None;
                    }
                }
            };
            let Some(held) = held else { continue };
            self.index.apply_draft(draft).await?;
            let mut incomplete = BTreeMap::new();
            for slice in &added {
                if let Err(failure) = self.complete(slice, &held).await {
                    incomplete.insert(slice.piece.root, failure);
                }
            }
            for (write, outcome) in writes.iter().zip(&mut outcomes).filter(|(_, outcome)| outcome.is_ok()) {
                if let Some(failure) = write.added.iter().find_map(|slice| incomplete.get(&slice.piece.root))
                {
                    *outcome = Err(failure.clone().into());
                }
            }
            return Ok(outcomes);
        }
    }
}
