//! Compares a holder's list of pieces with the replicas in the database, and verifies random blocks.

use alloy::primitives::B256;
use iono_storage_api::{Code, Holder, PAGE_ITEMS, Refusal, database};
use iono_vault::{Head, PROOF_BLOCK_BYTES, Piece};

use crate::vault::Vault;

/// Pieces in an audit. Each one that fails adds as many, up to [`MAX_SAMPLES`].
const SAMPLES: usize = 16;
const MAX_SAMPLES: usize = 4_096;

impl Vault {
    /// Makes the replicas of a holder those that it lists. It has the journal up to `head`, and `newest` is the id of
    /// the last slice then; later ones are left alone.
    pub(crate) async fn reconcile(
        &self,
        provider: u32,
        holder: &Holder,
        (head, newest): (Head, i64),
    ) -> Result<(), Refusal> {
        let state = holder.state().await?;
        let counts = sqlx::query_as(
            "SELECT COUNT(*), COUNT(provider) FROM slices LEFT JOIN replicas ON slice = id AND provider = ? WHERE vault = ? AND NOT is_freed",
        );
        let (slices, expected): (u64, u64) =
            counts.bind(provider).bind(&self.id[..]).fetch_one(self.database()).await?;
        if state.head.number < head.number || (state.head == head && state.pieces == expected) {
            return Ok(());
        }
        let mut after = B256::ZERO;
        for _ in 0..slices / PAGE_ITEMS as u64 + 2 {
            let page = holder.roots(after).await?;
            let is_last = page.len() < PAGE_ITEMS;
            let last = page.last().filter(|_| !is_last).copied().unwrap_or(B256::repeat_byte(0xff));
            let mut writing = database::write(self.database()).await?;
            let remove = sqlx::query(
                "DELETE FROM replicas WHERE provider = ? AND slice IN
                 (SELECT id FROM slices WHERE vault = ? AND root > ? AND root <= ? AND +id <= ? AND NOT is_freed)",
            );
            remove
                .bind(provider)
                .bind(&self.id[..])
                .bind(&after[..])
                .bind(&last[..])
                .bind(newest)
                .execute(&mut *writing)
                .await?;
            for root in page.iter().take(PAGE_ITEMS) {
                self.note_replica(&mut *writing, *root, provider).await?;
            }
            writing.commit().await?;
            if is_last {
                break;
            }
            after = last;
        }
        Ok(())
    }

    /// Whether the holder proved all blocks. A replica that fails no longer counts.
    pub(crate) async fn audit(&self, provider: u32, holder: &Holder) -> Result<bool, Refusal> {
        let sample = sqlx::query_as(
            "SELECT id, root, size FROM slices JOIN replicas ON slice = id AND provider = ? WHERE vault = ? AND NOT is_freed
             ORDER BY random() LIMIT ?",
        );
        let sample = sample.bind(provider).bind(&self.id[..]).bind(MAX_SAMPLES as i64);
        let (sample, mut failed): (Vec<(i64, Vec<u8>, u32)>, _) =
            (sample.fetch_all(self.database()).await?, 0);
        for (checked, (slice, root, size)) in sample.into_iter().enumerate() {
            if checked >= SAMPLES * (failed + 1) {
                break;
            }
            let start = rand::random_range(0..size.div_ceil(PROOF_BLOCK_BYTES)) * PROOF_BLOCK_BYTES;
            let Err(refusal) =
                holder.read(Piece { root: database::hash(&root)?, size }, start..start + 1).await
            else {
                continue;
            };
            tracing::warn!(vault = %self.id, provider, %refusal, "an audit failed");
            metrics::counter!("iono_indexer_failed_audits_total").increment(1);
            if refusal.code == Code::Unavailable {
                return Ok(false);
            }
            failed += 1;
            let remove = sqlx::query("DELETE FROM replicas WHERE slice = ? AND provider = ?");
            remove.bind(slice).bind(provider).execute(self.database()).await?;
        }
        Ok(failed == 0)
    }

    pub(crate) async fn note_replica(
        &self,
        database: impl sqlx::SqliteExecutor<'_>,
        root: B256,
        provider: u32,
    ) -> Result<(), Refusal> {
        let add = sqlx::query(
            "INSERT OR IGNORE INTO replicas SELECT id, ? FROM slices WHERE vault = ? AND root = ?",
        );
        add.bind(provider).bind(&self.id[..]).bind(&root[..]).execute(database).await?;
        Ok(())
    }
}
