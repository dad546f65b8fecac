//! Compares a holder's list of pieces with the copies in the index, and verifies random blocks.

use std::collections::BTreeSet;
use std::time::Duration;

use alloy::primitives::B256;
use futures::{StreamExt as _, stream};
use iono_storage_api::database::{hash, integer};
use iono_storage_api::{Holder, PAGE_ITEMS, Refusal};
use iono_vault::{Head, Piece};
use tokio::time::{Instant, timeout};

use crate::proof::{LARGE_BYTES, Questions, SAMPLE};
use crate::vault::Vault;
use crate::verdict::Verdict;

/// Samples in an audit without failures. Each piece that fails adds one, up to [`MAX_SAMPLES`].
const MIN_SAMPLES: u64 = 2;
const MAX_SAMPLES: u64 = 512;
/// Longest time for an audit. Half of it may go to new copies; the others wait for the next one.
const MAX_TIME: Duration = Duration::from_secs(600);
/// New copies after which an audit leaves the others to the next. A holder gives 65,536 free proofs in one of its rounds.
pub(crate) const MAX_NEW_COPIES: usize = 30_000;
const PROOFS_AT_ONCE: usize = 8;
const LAST_ROOT: B256 = B256::repeat_byte(0xff);

/// One audit of one holder.
pub(crate) struct Audit<'a> {
    pub(crate) vault: &'a Vault,
    pub(crate) provider: u32,
    pub(crate) holder: &'a Holder,
    pub(crate) questions: Questions,
}

impl Audit<'_> {
    /// Audits a holder that has been given the journal up to `head`. An error is a fault of the indexer itself.
    pub(crate) async fn run(&self, head: Head) -> Result<Verdict, Refusal> {
        let deadline = Instant::now() + MAX_TIME;
        let mut verdict = timeout(MAX_TIME, self.check_unused()).await.unwrap_or(Ok(Verdict::Unanswered))?;
        if verdict == Verdict::Passed {
            verdict = self.reconcile(head).await?;
        }
        // The samples also follow a failure, since they find further copies that need a repair.
        if verdict != Verdict::Unanswered {
            verdict = verdict.max(self.prove_samples(deadline).await?);
        }
        if verdict == Verdict::Passed {
            verdict = self.check_journal(head).await?;
        }
        Ok(verdict)
    }

    /// Removes the copies that the holder does not list, and adds those that it lists and proves. A missing one fails the
    /// audit, or the holder could earn by the traffic of repairs.
    async fn reconcile(&self, head: Head) -> Result<Verdict, Refusal> {
        let deadline = Instant::now() + MAX_TIME / 2;
        let state = match self.holder.state().await {
            Ok(state) => state,
            Err(refusal) => return Ok(Verdict::of_refusal(&refusal)),
        };
        let counts = sqlx::query_as(
            "SELECT COUNT(*), (SELECT COUNT(*) FROM index_pieces WHERE vault = $1)
             FROM index_copies WHERE vault = $1 AND provider = $2 AND kept_until = 0",
        );
        let counts = counts.bind(&self.vault.id[..]).bind(i64::from(self.provider));
        let (copies, pieces): (i64, i64) = counts.fetch_one(self.vault.database()).await?;
        if state.head == head && integer(state.pieces) == copies {
            return Ok(Verdict::Passed);
        }
        // A holder lists a piece only when it has the commit.
        let last_commit = head.number.min(state.head.number);
        let mut verdict = Verdict::Passed;
        let mut after = B256::ZERO;
        let mut new_copies = 0;
        for _ in 0..pieces as usize / PAGE_ITEMS + 2 {
            let page = match self.holder.roots(after, false).await {
                Ok(page) => page,
                Err(refusal) => return Ok(verdict.max(Verdict::of_refusal(&refusal))),
            };
            let last = page.get(PAGE_ITEMS - 1).copied().unwrap_or(LAST_ROOT);
            let mut listed: BTreeSet<B256> = page.into_iter().take(PAGE_ITEMS).collect();
            for (root, commit) in self.copies_between(after, last).await? {
                if !listed.remove(&root) && commit <= last_commit {
                    self.vault.remove_copy(self.provider, root).await?;
                    verdict = Verdict::Failed;
                }
            }
            new_copies += listed.len();
            let of_new_copies = self.add_copies(listed, deadline).await?;
            verdict = verdict.max(of_new_copies);
            let is_enough = new_copies >= MAX_NEW_COPIES || Instant::now() >= deadline;
            if of_new_copies != Verdict::Passed || last == LAST_ROOT || is_enough {
                break;
            }
            after = last;
        }
        Ok(verdict)
    }

    /// The holder's copies in use whose roots follow `after`, up to `last`, each with the commit that brought it.
    async fn copies_between(&self, after: B256, last: B256) -> Result<Vec<(B256, u64)>, Refusal> {
        let rows = sqlx::query_as(
            "SELECT root, number FROM index_copies
             WHERE vault = $1 AND provider = $2 AND root > $3 AND root <= $4 AND kept_until = 0",
        );
        let rows = rows.bind(&self.vault.id[..]).bind(i64::from(self.provider));
        let rows: Vec<(Vec<u8>, i64)> =
            rows.bind(&after[..]).bind(&last[..]).fetch_all(self.vault.database()).await?;
        rows.iter().map(|(root, commit)| Ok((hash(root)?, *commit as u64))).collect()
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
        let size = sqlx::query_scalar("SELECT size FROM index_pieces WHERE vault = $1 AND root = $2");
        let size = size.bind(&self.vault.id[..]).bind(&root[..]);
        let Some(size): Option<i64> = size.fetch_optional(self.vault.database()).await? else {
            return Ok(Verdict::Passed);
        };
        let verdict = self.prove(Piece { root, size: size as u32 }).await;
        if verdict == Verdict::Passed {
            self.vault.note_copy(self.provider, root).await?;
        }
        Ok(verdict)
    }

    /// A copy that fails no longer counts.
    async fn prove_samples(&self, deadline: Instant) -> Result<Verdict, Refusal> {
        let mut verdict = Verdict::Passed;
        let mut wanted = MIN_SAMPLES;
        let mut taken = 0;
        while taken < wanted.min(MAX_SAMPLES) {
            for piece in self.sample(taken).await? {
                let is_late = Instant::now() >= deadline;
                let answer = if is_late { Verdict::Unanswered } else { self.prove(piece).await };
                verdict = verdict.max(answer);
                match answer {
                    Verdict::Passed => {}
                    Verdict::Unanswered => return Ok(verdict),
                    Verdict::Failed => {
                        wanted += 1;
                        self.vault.remove_copy(self.provider, piece.root).await?;
                    }
                }
            }
            taken += 1;
        }
        Ok(verdict)
    }

    /// The pieces of the sample with this number.
    async fn sample(&self, number: u64) -> Result<Vec<Piece>, Refusal> {
        let start = self.questions.start_of_sample(number);
        let least_bytes = if number.is_multiple_of(2) { LARGE_BYTES } else { 0 };
        let mut sample = Vec::<(Vec<u8>, i64)>::new();
        for [low, high] in [[start, LAST_ROOT], [B256::ZERO, start]] {
            let rows = sqlx::query_as(
                "SELECT root, size FROM index_copies WHERE vault = $1 AND provider = $2 AND root >= $3 AND root < $4
                 AND kept_until = 0 AND size >= $5 ORDER BY root LIMIT $6",
            );
            let rows = rows.bind(&self.vault.id[..]).bind(i64::from(self.provider));
            let rows = rows.bind(&low[..]).bind(&high[..]).bind(least_bytes);
            let rows = rows.bind(SAMPLE - sample.len() as i64);
            sample.extend(rows.fetch_all(self.vault.database()).await?);
        }
        sample.iter().map(|(root, size)| Ok(Piece { root: hash(root)?, size: *size as u32 })).collect()
    }

    async fn check_journal(&self, head: Head) -> Result<Verdict, Refusal> {
        // A holder that is not paid takes no commits, so its journal can end before the chosen one.
        let Some(number) = self.questions.commit.map(|number| number.min(head.number)) else {
            return Ok(Verdict::Passed);
        };
        if number == 0 {
            return Ok(Verdict::Passed);
        }
        let expected = self.vault.commits(number - 1, number).await?.pop();
        Ok(match self.holder.commit(number).await {
            Ok(shown) if expected.as_ref() == Some(&shown) => Verdict::Passed,
            Ok(_) => Verdict::Failed,
            Err(refusal) => Verdict::of_refusal(&refusal),
        })
    }

    pub(crate) async fn prove(&self, piece: Piece) -> Verdict {
        self.questions.prove(self.holder, piece).await
    }
}
