//! One attempt at an audit: compares a holder's list of pieces with the index, and verifies random blocks and a commit.

use std::collections::BTreeSet;

use alloy::primitives::B256;
use futures::{StreamExt as _, stream};
use iono_storage_api::database::integer;
use iono_storage_api::{PAGE_ITEMS, Refusal};
use iono_vault::{Head, Piece};
use tokio::time::{Instant, timeout};

use super::questions::{SAMPLE_PIECES, min_piece_bytes};
use super::{MAX_AUDIT_TIME, MAX_NEW_COPIES, PROOFS_AT_ONCE, Subject, unused};
use crate::verdict::Verdict;

/// Samples in an audit without failures. Each piece that fails adds one, up to [`MAX_SAMPLES`].
const MIN_SAMPLES: u64 = 2;
const MAX_SAMPLES: u64 = 512;
const LAST_ROOT: B256 = B256::repeat_byte(0xff);

/// In all its methods, what the holder does wrong is a [`Verdict`], and an error is a fault of the indexer itself.
pub(super) struct Attempt<'a> {
    subject: Subject<'a>,
    /// The end of the journal that the holder should have.
    head: Head,
    deadline: Instant,
}

impl<'a> Attempt<'a> {
    pub(super) fn new(subject: Subject<'a>, head: Head) -> Self {
        Self { subject, head, deadline: Instant::now() + MAX_AUDIT_TIME }
    }

    pub(super) async fn run(&self) -> Result<Verdict, Refusal> {
        let mut verdict = match timeout(MAX_AUDIT_TIME, unused::check(self.subject)).await {
            Ok(checked) => checked?,
            Err(_elapsed) => Verdict::Unanswered,
        };
        if verdict == Verdict::Passed {
            verdict = self.compare_lists().await?;
        }
        // The samples also follow a failure, since they find further copies that need a repair.
        if verdict != Verdict::Unanswered {
            verdict = verdict.max(self.prove_samples().await?);
        }
        if verdict == Verdict::Passed {
            verdict = self.check_commit().await?;
        }
        Ok(verdict)
    }

    /// Removes the copies that the holder does not list, and adds those that it lists and proves. A missing one fails the
    /// audit, or the holder could earn by the traffic of repairs.
    async fn compare_lists(&self) -> Result<Verdict, Refusal> {
        let Subject { vault, provider, holder, .. } = self.subject;
        let deadline = Instant::now() + MAX_AUDIT_TIME / 2;
        let state = match holder.state().await {
            Ok(state) => state,
            Err(refusal) => return Ok(Verdict::of_refusal(&refusal)),
        };
        let counts = vault.index.copies.count(provider).await?;
        if state.head == self.head && integer(state.pieces) == counts.copies_at_holder {
            return Ok(Verdict::Passed);
        }
        // A holder lists a piece only when it has the commit that names it.
        let last_commit = self.head.number.min(state.head.number);
        // An honest list is no longer than the vault, so a holder cannot keep the indexer reading.
        let max_pages = counts.pieces_in_vault as usize / PAGE_ITEMS + 2;
        let mut verdict = Verdict::Passed;
        let mut after = B256::ZERO;
        let mut new_copies = 0;
        for _ in 0..max_pages {
            let page = match holder.roots(after, false).await {
                Ok(page) => page,
                Err(refusal) => return Ok(verdict.max(Verdict::of_refusal(&refusal))),
            };
            // A page that is not full is the last, and speaks for all further roots.
            let last = page.get(PAGE_ITEMS - 1).copied().unwrap_or(LAST_ROOT);
            let mut unknown_roots: BTreeSet<B256> = page.into_iter().take(PAGE_ITEMS).collect();
            for expected in vault.index.copies.between(provider, after, last).await? {
                let is_listed = unknown_roots.remove(&expected.root);
                if !is_listed && expected.commit_number <= last_commit {
                    vault.index.copies.remove(provider, expected.root).await?;
                    verdict = Verdict::Failed;
                }
            }
            new_copies += unknown_roots.len();
            let new_copies_verdict = self.add_copies(unknown_roots, deadline).await?;
            verdict = verdict.max(new_copies_verdict);
            let is_enough = new_copies >= MAX_NEW_COPIES || Instant::now() >= deadline;
            if new_copies_verdict != Verdict::Passed || last == LAST_ROOT || is_enough {
                break;
            }
            after = last;
        }
        Ok(verdict)
    }

    /// Adds copies that the index does not know, until one is not proven or the time is over.
    async fn add_copies(&self, roots: BTreeSet<B256>, deadline: Instant) -> Result<Verdict, Refusal> {
        let mut proofs = stream::iter(roots).map(|root| self.add_copy(root)).buffer_unordered(PROOFS_AT_ONCE);
        while let Some(verdict) = proofs.next().await {
            let verdict = verdict?;
            if verdict != Verdict::Passed || Instant::now() >= deadline {
                return Ok(verdict);
            }
        }
        Ok(Verdict::Passed)
    }

    async fn add_copy(&self, root: B256) -> Result<Verdict, Refusal> {
        let Subject { vault, provider, .. } = self.subject;
        let Some(piece) = vault.index.pieces.get(root).await? else { return Ok(Verdict::Passed) };
        let verdict = self.subject.prove(piece).await;
        if verdict == Verdict::Passed {
            vault.index.copies.add(provider, root).await?;
        }
        Ok(verdict)
    }

    /// Has the holder prove a block of each piece of some samples. A copy that fails no longer counts.
    async fn prove_samples(&self) -> Result<Verdict, Refusal> {
        let Subject { vault, provider, .. } = self.subject;
        let mut verdict = Verdict::Passed;
        let mut wanted_samples = MIN_SAMPLES;
        let mut sample_number = 0;
        while sample_number < wanted_samples.min(MAX_SAMPLES) {
            for piece in self.sample(sample_number).await? {
                let is_late = Instant::now() >= self.deadline;
                let answer = if is_late { Verdict::Unanswered } else { self.subject.prove(piece).await };
                verdict = verdict.max(answer);
                match answer {
                    Verdict::Passed => {}
                    Verdict::Unanswered => return Ok(verdict),
                    Verdict::Failed => {
                        wanted_samples += 1;
                        vault.index.copies.remove(provider, piece.root).await?;
                    }
                }
            }
            sample_number += 1;
        }
        Ok(verdict)
    }

    /// The pieces of the sample with this number. After the highest root it goes on with the lowest.
    async fn sample(&self, number: u64) -> Result<Vec<Piece>, Refusal> {
        let Subject { vault, provider, questions, .. } = self.subject;
        let start = questions.start_of_sample(number);
        let mut pieces = Vec::new();
        for roots in [start..LAST_ROOT, B256::ZERO..start] {
            let missing = SAMPLE_PIECES - pieces.len();
            pieces.extend(
                vault.index.copies.first_in(provider, roots, min_piece_bytes(number), missing).await?,
            );
        }
        Ok(pieces)
    }

    /// Has the holder show the commit that the questions choose.
    async fn check_commit(&self) -> Result<Verdict, Refusal> {
        let Subject { vault, holder, questions, .. } = self.subject;
        let Some(chosen) = questions.commit else { return Ok(Verdict::Passed) };
        // A holder that is not paid takes no commits, so its journal can end before the chosen one.
        let number = chosen.min(self.head.number);
        if number == 0 {
            return Ok(Verdict::Passed);
        }
        let expected = vault.index.commits.page(number - 1, number).await?.pop();
        Ok(match holder.commit(number).await {
            Ok(shown) if expected.as_ref() == Some(&shown) => Verdict::Passed,
            Ok(_) => Verdict::Failed,
            Err(refusal) => Verdict::of_refusal(&refusal),
        })
    }
}
