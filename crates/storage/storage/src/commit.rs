//! Appends writes to the journal.
//!
//! A commit is prepared on the local head: the last commit that this machine has. Holders then promise to keep the
//! commit's new pieces until their journal has a commit with its number. Only then does the commit go to the indexer,
//! which orders it and passes it to the holders. If another client's commit has taken that number, the commit is
//! prepared again on the new head.
//!
//! A *write* is one caller's changes with their conditions, and one commit can have several. The *index* is this
//! machine's copy of the vault's state, and a *draft* is what a prepared commit would do to it. Data is uploaded before
//! its commit, in *slices*, of which each holder keeps a *piece*. [`Custodies`] lists which holder has which piece.

pub(crate) mod clock;
pub(crate) mod consent;
pub(crate) mod prepare;
mod promises;
mod signatures;
pub(crate) mod undo_marker;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use alloy_primitives::B256;
use futures::future::BoxFuture;
use iono_client::{Error, ErrorKind, Result};
use iono_storage_api::{Code, ServiceError};
use iono_storage_rules::custody::Custodies;
use iono_time::DAY;
use iono_vault::{Commit, Signed, Slice};
use tokio::time::Instant;

use self::prepare::{Prepared, prepare, prepare_empty};
use self::promises::Promises;
use self::signatures::require_majority;
use crate::draft::Draft;
use crate::journal::Journal;
use crate::lock::require_unlocked_at;
use crate::refresh::Refresher;
use crate::slices::SliceStore;
use crate::terms::CurrentTerms;
use crate::write::{Outcome, Write, WriteError};

/// How long a commit is tried while the indexer or holders do not answer.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(45);
/// The longest pause after the first failed attempt. It doubles with each further one.
const FIRST_PAUSE: Duration = Duration::from_millis(20);
const LONGEST_PAUSE: Duration = Duration::from_secs(2);
/// Longest time between an upload and its commit. Holders keep slices for a week without a commit, and a laptop can
/// sleep for longer.
const MAX_UPLOAD_AGE: Duration = Duration::from_secs(3 * DAY);
/// Largest number of rounds in which missing pieces of one commit are copied to other holders. It applies once to what
/// the holders report as missing, and once to what the indexer reports. Each copy costs traffic.
const MAX_COPY_ROUNDS: usize = 2;
const TOO_LARGE_WITH_VERSION: &str = "the object and the version before it are too large for one commit; remove the object first, which keeps that version";

/// Makes commits of writes. Its caller sees to it that only one is made at a time.
pub(crate) struct Committer {
    pub(crate) journal: Arc<Journal>,
    pub(crate) terms: Arc<CurrentTerms>,
    pub(crate) refresher: Arc<Refresher>,
    pub(crate) slices: Arc<SliceStore>,
}

/// What the attempts to commit the same writes share.
struct Uploads {
    /// Who took which piece, with the copies that were made since.
    taken: Custodies,
    /// An empty commit has ended the promises for earlier writes that failed.
    has_ended_old_promises: bool,
}

impl Committer {
    /// Makes one commit of the writes whose conditions hold, and returns the outcome of each write.
    pub(crate) async fn commit(&self, mut writes: Vec<Write>) -> Vec<Outcome> {
        let tails_stored = self.store_tails(&mut writes).await;
        let mut outcomes = Vec::new();
        let mut ready = Vec::new();
        for write in writes {
            let uploaded = check_uploads(&write, &tails_stored);
            if uploaded.is_ok() {
                ready.push(write);
            }
            outcomes.push(uploaded.map(|()| Vec::new()).map_err(WriteError::Failed));
        }
        if ready.is_empty() {
            return outcomes;
        }
        // The outcomes that are `Ok` so far hold the places of the ready writes, in their order.
        let outcomes_of_ready = self.append_all(ready).await;
        let placeholders = outcomes.iter_mut().filter(|outcome| outcome.is_ok());
        for (placeholder, outcome) in placeholders.zip(outcomes_of_ready) {
            *placeholder = outcome;
        }
        outcomes
    }

    /// Stores the tails of all objects as one slice. A tail is the end of an object, or a whole small one, that is too
    /// short for a slice of its own. If the upload fails, the writes keep their tails.
    async fn store_tails(&self, writes: &mut [Write]) -> Result<()> {
        let mut data = Vec::with_capacity(writes.iter().map(Write::tail_bytes).sum());
        for tail in writes.iter().flat_map(|write| &write.tails) {
            data.extend_from_slice(&tail.sealed);
        }
        if data.is_empty() {
            return Ok(());
        }
        let slice = self.slices.store(data.into()).await?;
        let mut offset = 0;
        for write in writes.iter_mut().filter(|write| !write.tails.is_empty()) {
            offset = write.place_tails(&slice, offset);
        }
        Ok(())
    }

    /// Commits the writes. In a bucket with versioning, a commit also has the records of the versions that its writes
    /// replace, whose size is known only when it is prepared. If it is then too large, the writes are halved until they
    /// fit.
    fn append_all(&self, mut writes: Vec<Write>) -> BoxFuture<'_, Vec<Outcome>> {
        Box::pin(async move {
            match self.append_writes(&mut writes).await {
                Ok(Some(outcomes)) => outcomes,
                Ok(None) if writes.len() == 1 => vec![self.append_in_halves(writes.remove(0)).await],
                Ok(None) => {
                    let later = writes.split_off(writes.len() / 2);
                    let mut outcomes = self.append_all(writes).await;
                    outcomes.extend(self.append_all(later).await);
                    outcomes
                }
                Err(failure) => writes.iter().map(|_| Err(WriteError::Failed(failure.clone()))).collect(),
            }
        })
    }

    /// Commits the two halves of a write that is too large for one commit. It fails if the write cannot be divided.
    async fn append_in_halves(&self, mut write: Write) -> Outcome {
        let later = write.split_off_half().ok_or(WriteError::TooLarge(TOO_LARGE_WITH_VERSION))?;
        let mut effects = Vec::new();
        for half in [write, later] {
            effects.extend(self.append_all(vec![half]).await.remove(0)?);
        }
        Ok(effects)
    }

    /// Commits the writes together, and prepares the commit again whenever another one takes its place. Returns `None`,
    /// and changes nothing, if the writes do not fit one commit.
    async fn append_writes(&self, writes: &mut [Write]) -> Result<Option<Vec<Outcome>>> {
        let index = &self.journal.index;
        // Holders delete old commits (trimming). If they had deleted the one with this commit's number, nothing would
        // show that the number is taken. So a commit is not prepared on a cache that has been idle for long.
        self.terms.reload_if_stale().await;
        for write in writes.iter_mut() {
            write.chain_time = self.terms.get().fund.now.as_secs();
        }
        let slices: Vec<Slice> = writes.iter().flat_map(|write| &write.added).cloned().collect();
        let mut uploads = Uploads { taken: Custodies::of_uploads(&slices), has_ended_old_promises: false };
        loop {
            let Prepared { mut outcomes, draft, commit, added, is_too_large } =
                prepare(index, writes).await?;
            if is_too_large {
                return Ok(None);
            }
            let Some(commit) = commit else {
                // There is nothing to commit, for example because no write's conditions hold. That is right only if the
                // index was up to date. An accepted commit would prove it; without one, the index is refreshed and
                // compared.
                self.refresher.refresh().await?;
                if index.head().await? == draft.base {
                    return Ok(Some(outcomes));
                }
                continue;
            };
            let is_promised = self.obtain_promises(&draft, &added, &mut uploads).await?;
            if !is_promised {
                continue;
            }
            let Some(custodies) = self.append(&commit, draft, &added).await? else { continue };
            let failures_by_root = self.complete_copies(&added, &custodies).await;
            fail_writes_without_copies(writes, &mut outcomes, &failures_by_root);
            return Ok(Some(outcomes));
        }
    }

    /// Makes up for the copies that no holder has confirmed with a commit that is in the journal. Returns the failure
    /// of each slice that still lacks some.
    async fn complete_copies(&self, added: &[Slice], custodies: &Custodies) -> BTreeMap<B256, Error> {
        let mut failures_by_root = BTreeMap::new();
        for slice in added {
            if let Err(error) = self.restore_missing_copies(slice, custodies).await {
                let message =
                    format!("the change is in the journal, but a slice has too few copies: {error}");
                let failure = Error::new(ErrorKind::Provider, message).hint(
                    "write it again, with --resend for `put`, or wait until the indexer has repaired it",
                );
                failures_by_root.insert(slice.piece.root, failure);
            }
        }
        failures_by_root
    }

    /// Returns true once all copies of the slices are promised for the draft's commit, and false if another commit has
    /// taken its place.
    async fn obtain_promises(&self, draft: &Draft, slices: &[Slice], uploads: &mut Uploads) -> Result<bool> {
        let holders = &self.journal.holders;
        let replicas = self.terms.descriptor().replicas;
        let mut copy_rounds = 0;
        let mut deadline = Instant::now() + COMMIT_TIMEOUT;
        loop {
            let promises =
                Promises::collect(holders, &uploads.taken, draft.head().number, slices, replicas).await;
            if promises.are_complete {
                return Ok(true);
            }
            if promises.has_refusal(Code::Conflict) && self.is_overtaken(draft).await? {
                return Ok(false);
            }
            // Promises for earlier writes that failed have filled a holder's limit. They last until the journal has a
            // commit with their number, so an empty commit is made to end them.
            if promises.has_refusal(Code::Full) && !uploads.has_ended_old_promises {
                uploads.has_ended_old_promises = true;
                let empty = prepare_empty(&self.journal.index, &[]).await?;
                self.append(&empty.commit, empty.draft, &[]).await?;
                return Ok(false);
            }
            if Instant::now() > deadline {
                let failure = Error::new(ErrorKind::Provider, promises.problem());
                return Err(failure.hint("nothing was changed; repeat the command"));
            }
            if copy_rounds < MAX_COPY_ROUNDS && self.copy_to_spare_holders(slices, &promises, uploads).await?
            {
                copy_rounds += 1;
                deadline = Instant::now() + COMMIT_TIMEOUT;
            } else {
                tokio::time::sleep(LONGEST_PAUSE).await;
                self.terms.reload_after_failure().await;
            }
        }
    }

    /// Gives the pieces that lack promises to holders which have none of their slice. Returns whether any was tried.
    async fn copy_to_spare_holders(
        &self,
        slices: &[Slice],
        promises: &Promises,
        uploads: &mut Uploads,
    ) -> Result<bool> {
        let replicas = self.terms.descriptor().replicas;
        // A provider that is listed without pieces becomes a candidate for the copies.
        for provider in self.terms.writable_providers().await? {
            uploads.taken.add(provider, []);
        }
        let mut has_tried = false;
        for slice in slices {
            for (number, missing) in
                promises.custodies.missing_copies(slice, replicas).into_iter().enumerate()
            {
                let spare = uploads.taken.providers_without(slice);
                if missing == 0 || missing > spare.len() {
                    continue;
                }
                has_tried = true;
                // The next answers of the holders report what is still missing.
                let Ok(stored) = self.slices.copy_piece(slice, number, &spare, missing).await else {
                    return Ok(true);
                };
                for provider in stored {
                    uploads.taken.add(provider, [slice.pieces()[number]]);
                }
            }
        }
        Ok(has_tried)
    }

    /// Sends a prepared commit and applies it. Returns what the holders have signed, or `None` if the journal has
    /// another commit in its place. `uploaded` are the commit's new slices.
    pub(crate) async fn append(
        &self,
        commit: &Signed<Commit>,
        draft: Draft,
        uploaded: &[Slice],
    ) -> Result<Option<Custodies>> {
        let index = &self.journal.index;
        index.note_sent(&draft);
        let sent = self.send_until_decided(commit, &draft, uploaded).await;
        let custodies = sent.inspect_err(|_| index.forget_sent())?;
        if custodies.is_some() {
            index.apply_draft(draft).await.inspect_err(|_| index.forget_sent())?;
        }
        Ok(custodies)
    }

    /// After a failure the commit may be in the journal all the same. So the same commit is sent again, until the
    /// holders show another in its place: an indexer that lies must not get the writes made twice.
    async fn send_until_decided(
        &self,
        commit: &Signed<Commit>,
        draft: &Draft,
        uploaded: &[Slice],
    ) -> Result<Option<Custodies>> {
        let mut copy_rounds = 0;
        let mut deadline = Instant::now() + COMMIT_TIMEOUT;
        let mut longest_pause = FIRST_PAUSE;
        loop {
            let error = match self.send_to_active_indexer(commit).await {
                Ok(custodies) => return Ok(Some(custodies)),
                Err(error) => error,
            };
            if error.code == Code::Forbidden {
                require_unlocked_at(&self.terms.indexer()).await?;
            }
            let is_transient = matches!(error.code, Code::Conflict | Code::Unavailable);
            if !is_transient || Instant::now() > deadline {
                return Err(self.undecided_failure(error));
            }
            let may_copy =
                error.code == Code::Unavailable && !uploaded.is_empty() && copy_rounds < MAX_COPY_ROUNDS;
            if may_copy && self.copy_unpromised(commit, uploaded).await {
                copy_rounds += 1;
                deadline = Instant::now() + COMMIT_TIMEOUT;
            }
            // The pause is random, so that two clients do not collide again.
            tokio::time::sleep(longest_pause.mul_f64(rand::random())).await;
            longest_pause = (longest_pause * 2).min(LONGEST_PAUSE);
            if error.code == Code::Conflict && self.is_overtaken(draft).await? {
                return Ok(None);
            }
        }
    }

    /// The failure of a commit that is given up. Unless the indexer has refused it for a reason with a hint of its own,
    /// the hint warns that the commit may still enter the journal.
    fn undecided_failure(&self, error: ServiceError) -> Error {
        let is_refusal = error.code != Code::Unavailable;
        let failure = self.terms.indexer_failure(error);
        if is_refusal && failure.hint.is_some() {
            return failure;
        }
        failure.hint("the change may still appear; repeat it, or see who fails in `iono storage status`")
    }

    /// The indexer takes a commit only when all its copies are promised. This gives the pieces of a holder that has
    /// failed since the upload to others. Returns whether any copy was tried.
    async fn copy_unpromised(&self, commit: &Signed<Commit>, uploaded: &[Slice]) -> bool {
        let Ok(pieces_by_provider) = self.terms.indexer().promises(commit).await else { return false };
        let custodies = Custodies::from(pieces_by_provider);
        let replicas = self.terms.descriptor().replicas;
        let mut has_tried = false;
        for slice in uploaded {
            let missing: usize = custodies.missing_copies(slice, replicas).iter().sum();
            if missing == 0 || missing > custodies.providers_without(slice).len() {
                continue;
            }
            has_tried = true;
            // The indexer's next refusal reports what is still missing.
            if self.restore_missing_copies(slice, &custodies).await.is_err() {
                break;
            }
        }
        has_tried
    }

    /// Whether the holders' journal has gone on without the draft's commit.
    async fn is_overtaken(&self, draft: &Draft) -> Result<bool> {
        self.journal.sync().await?;
        let index = &self.journal.index;
        Ok(index.head().await? != draft.base && !index.has(draft.head()).await?)
    }

    /// Sends a commit, and once more if a failure has led to new terms, which can name the vault's standby indexer.
    async fn send_to_active_indexer(&self, commit: &Signed<Commit>) -> Result<Custodies, ServiceError> {
        let error = match self.send(commit).await {
            Ok(custodies) => return Ok(custodies),
            Err(error) => error,
        };
        // The standby may have taken over.
        if matches!(error.code, Code::Forbidden | Code::Unavailable)
            && self.terms.reload_after_failure().await
        {
            return self.send(commit).await;
        }
        Err(error)
    }

    /// Has the indexer order a commit, and checks that enough holders have synced it.
    async fn send(&self, commit: &Signed<Commit>) -> Result<Custodies, ServiceError> {
        let acknowledgements = self.terms.indexer().append(commit).await?;
        let write_quorum = self.terms.descriptor().write_quorum();
        require_majority(&self.journal.holders, commit, acknowledgements, write_quorum).await
    }

    /// A holder can fail between the upload and the commit. What it has not confirmed is stored at another holder.
    async fn restore_missing_copies(&self, slice: &Slice, custodies: &Custodies) -> Result<(), ServiceError> {
        let replicas = self.terms.descriptor().replicas;
        let mut candidates = custodies.providers_without(slice);
        for (number, missing) in custodies.missing_copies(slice, replicas).into_iter().enumerate() {
            if missing == 0 {
                continue;
            }
            let stored = self.slices.copy_piece(slice, number, &candidates, missing).await?;
            candidates.retain(|provider| !stored.contains(provider));
        }
        Ok(())
    }
}

/// Turns the success of a write into a failure if one of the slices that it has uploaded has too few copies.
fn fail_writes_without_copies(
    writes: &[Write],
    outcomes: &mut [Outcome],
    failures_by_root: &BTreeMap<B256, Error>,
) {
    for (write, outcome) in writes.iter().zip(outcomes) {
        let failure = write.added.iter().find_map(|slice| failures_by_root.get(&slice.piece.root));
        if outcome.is_ok()
            && let Some(failure) = failure
        {
            *outcome = Err(WriteError::Failed(failure.clone()));
        }
    }
}

/// Refuses a write whose bytes may not be at the holders.
fn check_uploads(write: &Write, tails_stored: &Result<()>) -> Result<()> {
    if let Err(failure) = tails_stored
        && !write.tails.is_empty()
    {
        return Err(failure.clone());
    }
    let age = write.began_at.and_then(|time| time.elapsed().ok()).unwrap_or_default();
    if age > MAX_UPLOAD_AGE {
        return Err(Error::new(ErrorKind::Timeout, "the upload took more than three days").hint("repeat it"));
    }
    Ok(())
}
