//! Reads the pieces that are marked as damaged again, and puts the intact ones back into use. A disk can fail for a
//! while, and a missing file can come back from a backup.

use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::B256;
use iono_storage_api::{ServiceError, database};
use iono_tasks::Periodic;
use iono_time::HOUR;
use iono_vault::Piece;
use sqlx::SqlitePool;
use tracing::Instrument as _;

use crate::files::PieceFiles;
use crate::parts::Parts;

/// The time between two passes. It is long, since reading bad sectors slows the whole disk.
const PAUSE: Duration = Duration::from_secs(HOUR);
/// Rows that are read from the database at once.
const BATCH_PIECES: i64 = 200;

#[derive(Clone, Copy)]
struct MarkedPiece {
    vault: B256,
    piece: Piece,
}

/// Runs passes until its future is dropped. They are no part of a round, so that a slow disk delays no voucher.
pub(crate) async fn run(parts: Arc<Parts>) {
    let mut passes = Periodic::starting_now(PAUSE);
    while passes.next().await {
        if let Err(error) = unmark_intact(&parts.database, &parts.files).await {
            tracing::warn!(%error, "cannot read the damaged pieces again");
        }
    }
}

async fn unmark_intact(pool: &SqlitePool, files: &PieceFiles) -> Result<(), ServiceError> {
    let mut after = None;
    loop {
        let batch = read_marked(pool, after).await?;
        let Some(last) = batch.last() else { return Ok(()) };
        after = Some(*last);
        for marked in batch {
            if is_intact(files.clone(), marked).await {
                let span = tracing::info_span!("vault", id = %marked.vault);
                unmark(pool, marked).instrument(span).await?;
            }
        }
    }
}

/// A batch of the marked pieces that follow `after`. Freed ones are left to expire: the indexer may have removed such a
/// copy from its records, and would not pay the rent that the holder then counted for it.
async fn read_marked(
    pool: &SqlitePool,
    after: Option<MarkedPiece>,
) -> Result<Vec<MarkedPiece>, ServiceError> {
    let rows: Vec<(Vec<u8>, Vec<u8>, u32)> = sqlx::query_as(
        "SELECT vault, root, size FROM pieces WHERE (vault, root) > (?, ?) AND is_damaged AND NOT is_freed
         ORDER BY vault, root LIMIT ?",
    )
    .bind(after.map(|marked| marked.vault.to_vec()).unwrap_or_default())
    .bind(after.map(|marked| marked.piece.root.to_vec()).unwrap_or_default())
    .bind(BATCH_PIECES)
    .fetch_all(pool)
    .await?;
    let mut batch = Vec::new();
    for (vault, root, size) in rows {
        let piece = Piece { root: database::hash(&root)?, size };
        batch.push(MarkedPiece { vault: database::hash(&vault)?, piece });
    }
    Ok(batch)
}

/// Whether all of a piece can be proven, which verifies its bytes and its inner hashes.
async fn is_intact(files: PieceFiles, MarkedPiece { vault, piece }: MarkedPiece) -> bool {
    let proof = tokio::task::spawn_blocking(move || files.prove(vault, piece, &(0..piece.size))).await;
    matches!(proof, Ok(Ok(Some(_))))
}

async fn unmark(pool: &SqlitePool, MarkedPiece { vault, piece }: MarkedPiece) -> Result<(), ServiceError> {
    sqlx::query("UPDATE pieces SET is_damaged = 0 WHERE vault = ? AND root = ? AND NOT is_freed")
        .bind(&vault[..])
        .bind(&piece.root[..])
        .execute(pool)
        .await?;
    tracing::info!(%vault, root = %piece.root, "a piece that could not be read is intact");
    Ok(())
}

#[cfg(test)]
mod tests;
