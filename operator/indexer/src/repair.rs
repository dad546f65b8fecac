//! Restores pieces that have too few copies.

use std::time::{Duration, Instant};

use futures::{StreamExt as _, stream};
use iono_storage_api::{Code, Refusal, Sources as _, read_piece};
use iono_telemetry::fail_point;
use iono_vault::{DATA_SHARDS, Piece, Slice, choose};

use crate::candidate::MAX_COUNTED_FREE;
use crate::vault::Vault;

/// Copies at a time, of all vaults.
pub(crate) const MAX_COPIES: usize = 4;
/// After this time heartbeats and rent have their turn.
pub(crate) const MAX_TIME: Duration = Duration::from_secs(600);

impl Vault {
    /// Those with the fewest copies come first. Fails if any is left.
    pub(crate) async fn repair(&self) -> Result<(), Refusal> {
        // An index that was lost may have deleted them.
        let deleted = sqlx::query(
            "UPDATE index_pieces SET wanted = 0 WHERE vault = $1 AND is_temporary = 1 AND wanted > 0 AND NOT EXISTS
             (SELECT 1 FROM index_pieces p JOIN index_copies c ON c.vault = p.vault AND c.root = p.root
              JOIN index_holders h ON h.vault = c.vault AND h.provider = c.provider WHERE p.vault = $1 AND p.slice = index_pieces.slice)",
        );
        deleted.bind(&self.id[..]).execute(self.database()).await?;
        let (start, mut outcome) = (Instant::now(), Ok(()));
        for copies in 0..self.descriptor().replicas {
            let mut after = Vec::new();
            loop {
                let page = sqlx::query_scalar(
                    "SELECT DISTINCT slice FROM index_health WHERE vault = $1 AND slice > $2 AND wanted > $3 AND copies = $3 ORDER BY slice LIMIT 64",
                );
                let page: Vec<Vec<u8>> = page
                    .bind(&self.id[..])
                    .bind(after.clone())
                    .bind(i64::from(copies))
                    .fetch_all(self.database())
                    .await?;
                let Some(last) = page.last() else { break };
                after.clone_from(last);
                let repairs: Vec<_> = page.iter().map(|root| self.repair_slice(root)).collect();
                let repaired: Vec<_> = stream::iter(repairs).buffer_unordered(MAX_COPIES).collect().await;
                outcome = outcome.and(repaired.into_iter().collect());
                if start.elapsed() > MAX_TIME {
                    return Err(Code::Unavailable.because("more slices wait for their repair"));
                }
            }
        }
        outcome
    }

    async fn repair_slice(&self, root: &[u8]) -> Result<(), Refusal> {
        let slice = match self.slice(root).await {
            Err(refusal) if refusal.code == Code::UnknownPiece => return Ok(()),
            found => found?,
        };
        let (copies, counted) = (self.copies_of(&slice).await?, self.counted());
        let wanted = if slice.shards.is_empty() { self.descriptor().replicas.into() } else { 1_usize };
        // Reading the others would only cost traffic.
        if !slice.shards.is_empty() && copies.len() < DATA_SHARDS {
            return Err(Code::Unavailable
                .because(format_args!("slice {} has fewer than six shards", slice.piece.root)));
        }
        // No holder gets two pieces of one slice.
        let weighted = self.members().into_iter().filter_map(|(provider, member)| {
            let is_free = member.health().counts()
                && !self.is_failing(provider)
                && copies.iter().all(|(_, other)| *other != provider);
            is_free.then(|| {
                (
                    provider,
                    member.free.min(MAX_COUNTED_FREE).saturating_sub(slice.pieces()[0].size.into()) as f64,
                )
            })
        });
        let mut targets = choose(weighted, usize::MAX, &mut rand::rng());
        for (number, piece) in slice.pieces().iter().enumerate() {
            let present = copies
                .iter()
                .filter(|(root, provider)| *root == piece.root && counted.contains(provider))
                .count();
            if present < wanted {
                self.copy(&slice, number, wanted - present, &mut targets).await?;
            }
        }
        Ok(())
    }

    async fn copy(
        &self,
        slice: &Slice,
        number: usize,
        mut missing: usize,
        targets: &mut Vec<u32>,
    ) -> Result<(), Refusal> {
        let mut refusal = Code::Unavailable.because("a slice needs a repair, and no other holder has room");
        if targets.is_empty() {
            return Err(refusal);
        }
        let (_turn, piece) = (self.parts.copies.acquire().await, slice.pieces()[number]);
        let data = read_piece(self, slice, number, 0..piece.size).await?;
        if !slice.shards.is_empty() && Piece::of(&data) != piece {
            return Err(Code::Invalid
                .because(format_args!("the shards of slice {} do not fit each other", slice.piece.root)));
        }
        while missing > 0 && !targets.is_empty() {
            let provider = targets.remove(0);
            match self.holder(provider)?.store(&[], piece, data.clone()).await {
                Ok(signed) if signed == [true] => {
                    fail_point("indexer.after_copy");
                    self.note_copy(provider, piece.root).await?;
                    metrics::counter!("iono_indexer_repaired_bytes_total").increment(piece.size.into());
                    missing -= 1;
                }
                other => {
                    self.note_failure(provider);
                    let why = other.err().map_or("it signed nothing".to_owned(), |refusal| refusal.message);
                    refusal =
                        Code::Unavailable.because(format_args!("provider {provider} takes no copy: {why}"));
                }
            }
        }
        if missing == 0 { Ok(()) } else { Err(refusal) }
    }
}
