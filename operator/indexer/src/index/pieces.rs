//! The slices and pieces that are in use, and which of them have too few or too many copies.
//!
//! The view `index_health` has a row for each piece, with its `wanted` copies, its `copies` at holders that count, and
//! its `healthy_copies`. A piece whose `root` equals its `slice` is a replicated slice; any other is a shard. A
//! *temporary* slice, such as the copy behind a link, may be deleted by the indexer.

use alloy::primitives::B256;
use iono_storage_api::database::hash;
use iono_storage_api::{Code, ServiceError, SliceCount};
use iono_vault::{Piece, Slice, decode};
use parking_lot::Mutex;
use sqlx::AnyPool;

/// Slices in a page of [`Pieces::slices_to_repair`].
const REPAIR_PAGE_SLICES: i64 = 1_024;
/// Largest number of pieces that [`Pieces::with_surplus`] returns.
const MAX_SURPLUS_PIECES: i64 = 10_000;

/// A piece that has more copies at healthy holders than it needs.
pub(crate) struct SurplusPiece {
    pub(crate) piece: Piece,
    pub(crate) wanted_copies: i64,
    pub(crate) is_temporary: bool,
}

pub(crate) struct Pieces {
    vault: B256,
    database: AnyPool,
    counted_ahead: Mutex<Option<SliceCount>>,
}

impl Pieces {
    pub(super) fn new(vault: B256, database: AnyPool) -> Self {
        Self { vault, database, counted_ahead: Mutex::default() }
    }

    /// A slice that is not freed.
    pub(crate) async fn slice(&self, root: B256) -> Result<Slice, ServiceError> {
        let record: Option<Vec<u8>> =
            sqlx::query_scalar("SELECT record FROM index_slices WHERE vault = $1 AND root = $2")
                .bind(&self.vault[..])
                .bind(&root[..])
                .fetch_optional(&self.database)
                .await?;
        let record = record.ok_or_else(|| Code::UnknownPiece.because("the vault has no such slice"))?;
        Ok(decode(&record)?)
    }

    /// The piece with this root, if it is in use.
    pub(crate) async fn get(&self, root: B256) -> Result<Option<Piece>, ServiceError> {
        let size: Option<i64> =
            sqlx::query_scalar("SELECT size FROM index_pieces WHERE vault = $1 AND root = $2")
                .bind(&self.vault[..])
                .bind(&root[..])
                .fetch_optional(&self.database)
                .await?;
        Ok(size.map(|size| Piece { root, size: size as u32 }))
    }

    /// Counts the slices in advance if the vault has more than `max_pieces` pieces. [`Pieces::count_slices`] then
    /// answers with that count, since counting a large vault takes longer than its owner waits.
    pub(crate) async fn count_ahead_above(&self, max_pieces: i64) -> Result<(), ServiceError> {
        let further_piece = sqlx::query("SELECT 1 FROM index_pieces WHERE vault = $1 LIMIT 1 OFFSET $2")
            .bind(&self.vault[..])
            .bind(max_pieces)
            .fetch_optional(&self.database)
            .await?;
        let count = if further_piece.is_some() { Some(self.count_now().await?) } else { None };
        *self.counted_ahead.lock() = count;
        Ok(())
    }

    pub(crate) async fn count_slices(&self) -> Result<SliceCount, ServiceError> {
        let counted_ahead = self.counted_ahead.lock().clone();
        match counted_ahead {
            Some(count) => Ok(count),
            None => self.count_now().await,
        }
    }

    async fn count_now(&self) -> Result<SliceCount, ServiceError> {
        let (slices, bytes, replicas, shards): (i64, i64, i64, i64) = sqlx::query_as(
            "SELECT COUNT(*), CAST(COALESCE(SUM(size), 0) AS BIGINT),
                (SELECT COALESCE(MIN(copies), -1) FROM index_health WHERE vault = $1 AND root = slice AND wanted > 0),
                (SELECT COALESCE(MIN(shards), -1) FROM (SELECT COUNT(NULLIF(copies, 0)) AS shards FROM index_health
                    WHERE vault = $1 AND root <> slice AND wanted > 0 GROUP BY slice) AS coded)
             FROM index_slices s WHERE vault = $1
             AND NOT EXISTS (SELECT 1 FROM index_pins WHERE vault = $1 AND slice = s.root)",
        )
        .bind(&self.vault[..])
        .fetch_one(&self.database)
        .await?;
        // A minimum of -1 says that the vault has no slice of that kind.
        Ok(SliceCount {
            slices: slices as u64,
            bytes: bytes as u64,
            min_replicas: replicas.try_into().ok(),
            min_shards: shards.try_into().ok(),
        })
    }

    /// The lowest number of copies among the pieces that need a repair. Pieces with fewer than `min_copies` are left
    /// out.
    pub(crate) async fn fewest_copies(&self, min_copies: u8) -> Result<Option<u8>, ServiceError> {
        let copies: i64 = sqlx::query_scalar(
            "SELECT COALESCE(MIN(copies), -1) FROM index_health WHERE vault = $1 AND copies < wanted AND copies >= $2",
        )
        .bind(&self.vault[..])
        .bind(i64::from(min_copies))
        .fetch_one(&self.database)
        .await?;
        Ok(copies.try_into().ok())
    }

    /// A page of the slices that have a piece with exactly `copies` copies, which is too few.
    pub(crate) async fn slices_to_repair(
        &self,
        copies: u8,
        after: Option<B256>,
    ) -> Result<Vec<B256>, ServiceError> {
        let after = after.map(|root| root.to_vec()).unwrap_or_default();
        let roots: Vec<Vec<u8>> = sqlx::query_scalar(
            "SELECT DISTINCT slice FROM index_health WHERE vault = $1 AND slice > $2 AND wanted > $3 AND copies = $3
             ORDER BY slice LIMIT $4",
        )
        .bind(&self.vault[..])
        .bind(after)
        .bind(i64::from(copies))
        .bind(REPAIR_PAGE_SLICES)
        .fetch_all(&self.database)
        .await?;
        roots.iter().map(|root| hash(root)).collect()
    }

    /// Whether healthy holders alone have all wanted copies of every piece.
    pub(crate) async fn are_all_at_healthy_holders(&self) -> Result<bool, ServiceError> {
        let lacking =
            sqlx::query("SELECT 1 FROM index_health WHERE vault = $1 AND healthy_copies < wanted LIMIT 1")
                .bind(&self.vault[..])
                .fetch_optional(&self.database)
                .await?;
        Ok(lacking.is_none())
    }

    /// Finds pieces with more copies than they need. It leaves out pinned pieces, which a commit has freed and the
    /// vault's lock keeps in use. An index that is later rebuilt from the journal would take a released copy of one for
    /// a freed copy, and end its rent too early.
    pub(crate) async fn with_surplus(&self) -> Result<Vec<SurplusPiece>, ServiceError> {
        let rows: Vec<(Vec<u8>, i64, i64, i64)> = sqlx::query_as(
            "SELECT root, size, wanted, is_temporary FROM index_health
             WHERE vault = $1 AND healthy_copies > wanted
             AND NOT EXISTS (SELECT 1 FROM index_pins n WHERE n.vault = $1 AND n.slice = index_health.slice) LIMIT $2",
        )
        .bind(&self.vault[..])
        .bind(MAX_SURPLUS_PIECES)
        .fetch_all(&self.database)
        .await?;
        let mut pieces = Vec::new();
        for (root, size, wanted_copies, is_temporary) in rows {
            let piece = Piece { root: hash(&root)?, size: size as u32 };
            pieces.push(SurplusPiece { piece, wanted_copies, is_temporary: is_temporary == 1 });
        }
        Ok(pieces)
    }

    /// Wants no more copies of a slice if it is temporary. Returns whether it is.
    pub(crate) async fn give_up_if_temporary(&self, slice: B256) -> Result<bool, ServiceError> {
        let updated = sqlx::query(
            "UPDATE index_pieces SET wanted = 0 WHERE vault = $1 AND slice = $2 AND is_temporary = 1",
        )
        .bind(&self.vault[..])
        .bind(&slice[..])
        .execute(&self.database)
        .await?;
        Ok(updated.rows_affected() > 0)
    }

    /// Wants no more copies of temporary slices that no member has. An index that was lost may have deleted them.
    pub(crate) async fn give_up_vanished_temporary(&self) -> Result<(), ServiceError> {
        // SQLite keeps the order of a cross join. Otherwise it would read all copies for each temporary piece.
        sqlx::query(
            "UPDATE index_pieces SET wanted = 0 WHERE vault = $1 AND is_temporary = 1 AND wanted > 0 AND NOT EXISTS
             (SELECT 1 FROM index_pieces p CROSS JOIN index_holders h CROSS JOIN index_copies c
              WHERE p.vault = $1 AND p.slice = index_pieces.slice AND h.vault = $1
              AND c.vault = $1 AND c.provider = h.provider AND c.root = p.root)",
        )
        .bind(&self.vault[..])
        .execute(&self.database)
        .await?;
        Ok(())
    }
}

#[cfg(test)]
mod tests;
