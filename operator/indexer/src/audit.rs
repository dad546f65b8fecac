//! Compares a holder's list of pieces with the copies in the index, and verifies random blocks.

use std::collections::BTreeSet;
use std::time::Duration;

use alloy::primitives::B256;
use futures::{StreamExt as _, stream};
use iono_storage_api::database::{hash, integer};
use iono_storage_api::{Holder, PAGE_ITEMS, Refusal};
use iono_vault::{Head, Piece};
use tokio::time::{Instant, timeout};

use crate::proof::{LARGE_BYTES, SAMPLE, is_unanswered, prove};
use crate::vault::Vault;

/// Each piece that fails adds a sample, up to this many.
const MAX_SAMPLES: usize = 512;
/// For an audit. Half of it may go to new copies; the others wait for the next one.
const MAX_TIME: Duration = Duration::from_secs(600);
const PROOFS_AT_ONCE: usize = 8;

impl Vault {
    /// Whether the holder, which has been given the journal up to `head`, proved all that it was asked for.
    pub(crate) async fn audit(&self, provider: u32, holder: &Holder, head: Head) -> Result<bool, Refusal> {
        let checks = async {
            let has_answered = self.check_unused(provider, holder).await?;
            let is_listed = self.reconcile(provider, holder, head).await?;
            let is_proven = self.sample(provider, holder).await?;
            Ok::<_, Refusal>(
                has_answered && is_listed && is_proven && self.sample_journal(holder, head).await?,
            )
        };
        let has_passed = timeout(MAX_TIME, checks).await.unwrap_or(Ok(false))?;
        if !has_passed {
            tracing::warn!(vault = %self.id, provider, "an audit failed");
            metrics::counter!("iono_indexer_failed_audits_total").increment(1);
        }
        Ok(has_passed)
    }

    /// Removes the copies that the holder does not list, and adds those that it lists and proves. A missing one fails the
    /// audit, or the holder could earn by the traffic of repairs.
    async fn reconcile(&self, provider: u32, holder: &Holder, head: Head) -> Result<bool, Refusal> {
        let (Ok(state), start) = (holder.state().await, Instant::now()) else { return Ok(false) };
        let counts = sqlx::query_as(
            "SELECT COUNT(*), (SELECT COUNT(*) FROM index_pieces WHERE vault = $1)
             FROM index_copies WHERE vault = $1 AND provider = $2 AND kept_until = 0",
        );
        let (expected, all): (i64, i64) =
            counts.bind(&self.id[..]).bind(i64::from(provider)).fetch_one(self.database()).await?;
        if state.head == head && integer(state.pieces) == expected {
            return Ok(true);
        }
        let (mut after, mut has_all) = (B256::ZERO, true);
        for _ in 0..all as usize / PAGE_ITEMS + 2 {
            let Ok(page) = holder.roots(after, false).await else { return Ok(false) };
            let last = page.get(PAGE_ITEMS - 1).copied().unwrap_or(B256::repeat_byte(0xff));
            let mut listed: BTreeSet<B256> = page.into_iter().take(PAGE_ITEMS).collect();
            let known = sqlx::query_as(
                "SELECT root, number FROM index_copies WHERE vault = $1 AND provider = $2 AND root > $3 AND root <= $4 AND kept_until = 0",
            );
            let known = known.bind(&self.id[..]).bind(i64::from(provider)).bind(&after[..]).bind(&last[..]);
            let known: Vec<(Vec<u8>, i64)> = known.fetch_all(self.database()).await?;
            for (root, number) in known {
                // It lists a piece only when it has the commit.
                if !listed.remove(&hash(&root)?) && number as u64 <= head.number.min(state.head.number) {
                    self.remove_copy(provider, hash(&root)?).await?;
                    has_all = false;
                }
            }
            let mut proofs = stream::iter(listed)
                .map(|root| self.add_proven(provider, holder, root))
                .buffer_unordered(PROOFS_AT_ONCE);
            while let Some(is_proven) = proofs.next().await.filter(|_| start.elapsed() < MAX_TIME / 2) {
                if !is_proven? {
                    return Ok(false);
                }
            }
            if last == B256::repeat_byte(0xff) || start.elapsed() >= MAX_TIME / 2 {
                break;
            }
            after = last;
        }
        Ok(has_all)
    }

    async fn add_proven(&self, provider: u32, holder: &Holder, root: B256) -> Result<bool, Refusal> {
        let size = sqlx::query_scalar("SELECT size FROM index_pieces WHERE vault = $1 AND root = $2");
        let Some(size): Option<i64> =
            size.bind(&self.id[..]).bind(&root[..]).fetch_optional(self.database()).await?
        else {
            return Ok(true);
        };
        let is_proven = prove(holder, Piece { root, size: size as u32 }).await.is_ok();
        if is_proven {
            self.note_copy(provider, root).await?;
        }
        Ok(is_proven)
    }

    /// A copy that fails no longer counts.
    async fn sample(&self, provider: u32, holder: &Holder) -> Result<bool, Refusal> {
        let (mut taken, mut failed) = (0, 0);
        while taken < (2 + failed).min(MAX_SAMPLES) {
            // Roots are hashes, so those after a random one are a random sample.
            let (mut sample, from) = (Vec::<(Vec<u8>, i64)>::new(), B256::random());
            for [low, high] in [[from, B256::repeat_byte(0xff)], [B256::ZERO, from]] {
                let rows = sqlx::query_as(
                    "SELECT root, size FROM index_copies WHERE vault = $1 AND provider = $2 AND root >= $3 AND root < $4
                     AND kept_until = 0 AND size >= $5 ORDER BY root LIMIT $6",
                );
                let rows = rows.bind(&self.id[..]).bind(i64::from(provider)).bind(&low[..]).bind(&high[..]);
                let rows = rows
                    .bind(if taken % 2 == 0 { LARGE_BYTES } else { 0 })
                    .bind(SAMPLE - sample.len() as i64);
                sample.extend(rows.fetch_all(self.database()).await?);
            }
            for (root, size) in sample {
                let piece = Piece { root: hash(&root)?, size: size as u32 };
                match prove(holder, piece).await {
                    Ok(()) => {}
                    Err(refusal) if is_unanswered(&refusal) => return Ok(false),
                    Err(_) => {
                        failed += 1;
                        self.remove_copy(provider, piece.root).await?;
                    }
                }
            }
            taken += 1;
        }
        Ok(failed == 0)
    }

    async fn sample_journal(&self, holder: &Holder, head: Head) -> Result<bool, Refusal> {
        let last = head.number;
        if last == 0 {
            return Ok(true);
        }
        let number = rand::random_range(1..=last);
        Ok(holder.commit(number).await.ok() == self.commits(number - 1, number).await?.pop())
    }
}
