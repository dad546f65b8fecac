//! The copies that are in use: which holder has which piece.
//!
//! In the table `index_copies`, `kept_until` is 0 while a copy is in use. `number` is that of the commit that brought
//! the copy, or 0 if a repair or an audit added it. It is negative once a commit has freed the copy. A *root* is the
//! hash that names a piece, and a holder lists its pieces in pages, sorted by root.

use std::collections::BTreeSet;
use std::ops::Range;

use alloy::primitives::B256;
use iono_primitives::ProviderId;
use iono_storage_api::database::hash;
use iono_storage_api::{PAGE_ITEMS, ServiceError};
use iono_vault::{Piece, Slice};
use sqlx::AnyPool;

use crate::database;

pub(crate) const LAST_ROOT: B256 = B256::repeat_byte(0xff);
/// The most copies of the index that are compared with one page. A holder that has lost its disk gives one empty page,
/// which would otherwise be compared with millions of copies at once.
const MAX_COMPARED_COPIES: usize = 2 * PAGE_ITEMS;

/// A copy of one of a slice's pieces.
pub(crate) struct PlacedCopy {
    pub(crate) root: B256,
    pub(crate) provider: ProviderId,
}

/// How a page of a holder's list differs from the index.
pub(crate) struct Difference {
    /// The copies that the holder should list, and does not.
    pub(crate) lost: Vec<B256>,
    /// The roots that it lists, and of which the index knows no copy there.
    pub(crate) unknown: BTreeSet<B256>,
    /// The last root that was compared, or `None` at the end of the list.
    pub(crate) continues_after: Option<B256>,
}

pub(crate) struct CopyCounts {
    pub(crate) copies_at_holder: i64,
    pub(crate) pieces_in_vault: i64,
}

pub(crate) struct Copies {
    vault: B256,
    database: AnyPool,
}

impl Copies {
    pub(super) fn new(vault: B256, database: AnyPool) -> Self {
        Self { vault, database }
    }

    /// Notes copies. It leaves out a piece that has been freed meanwhile, unless a lock has pinned it.
    pub(crate) async fn add(&self, provider: ProviderId, roots: &[B256]) -> Result<(), ServiceError> {
        if roots.is_empty() {
            return Ok(());
        }
        let mut writing = database::write(&self.database).await?;
        for root in roots {
            sqlx::query(
                "INSERT INTO index_copies SELECT vault, $2, root, size, 0, 0 FROM index_pieces WHERE vault = $1 AND root = $3
                 ON CONFLICT (vault, provider, root)
                 DO UPDATE SET kept_until = 0, number = CASE WHEN index_copies.number < 0 THEN 0 ELSE index_copies.number END",
            )
            .bind(&self.vault[..])
            .bind(i64::from(provider.0))
            .bind(&root[..])
            .execute(&mut *writing)
            .await?;
        }
        Ok(writing.commit().await?)
    }

    pub(crate) async fn remove(&self, provider: ProviderId, root: B256) -> Result<(), ServiceError> {
        self.remove_all(provider, &[root]).await
    }

    /// Removes copies with one sync of the disk.
    pub(crate) async fn remove_all(&self, provider: ProviderId, roots: &[B256]) -> Result<(), ServiceError> {
        if roots.is_empty() {
            return Ok(());
        }
        let mut writing = database::write(&self.database).await?;
        for root in roots {
            sqlx::query(
                "DELETE FROM index_copies WHERE vault = $1 AND provider = $2 AND root = $3 AND kept_until = 0",
            )
            .bind(&self.vault[..])
            .bind(i64::from(provider.0))
            .bind(&root[..])
            .execute(&mut *writing)
            .await?;
        }
        Ok(writing.commit().await?)
    }

    pub(crate) async fn of_slice(&self, slice: &Slice) -> Result<Vec<PlacedCopy>, ServiceError> {
        let rows: Vec<(Vec<u8>, i64)> = sqlx::query_as(
            "SELECT root, provider FROM index_copies WHERE vault = $1 AND kept_until = 0
             AND root IN (SELECT root FROM index_pieces WHERE vault = $1 AND slice = $2)",
        )
        .bind(&self.vault[..])
        .bind(&slice.piece.root[..])
        .fetch_all(&self.database)
        .await?;
        rows.iter()
            .map(|(root, provider)| {
                Ok(PlacedCopy { root: hash(root)?, provider: ProviderId(*provider as u32) })
            })
            .collect()
    }

    /// The providers that have the piece with this root.
    pub(crate) async fn holders_of(&self, root: B256) -> Result<Vec<ProviderId>, ServiceError> {
        let providers: Vec<i64> = sqlx::query_scalar(
            "SELECT provider FROM index_copies WHERE vault = $1 AND root = $2 AND kept_until = 0",
        )
        .bind(&self.vault[..])
        .bind(&root[..])
        .fetch_all(&self.database)
        .await?;
        Ok(providers.into_iter().map(|provider| ProviderId(provider as u32)).collect())
    }

    pub(crate) async fn count(&self, provider: ProviderId) -> Result<CopyCounts, ServiceError> {
        let (copies_at_holder, pieces_in_vault) = sqlx::query_as(
            "SELECT COUNT(*), (SELECT COUNT(*) FROM index_pieces WHERE vault = $1)
             FROM index_copies WHERE vault = $1 AND provider = $2 AND kept_until = 0",
        )
        .bind(&self.vault[..])
        .bind(i64::from(provider.0))
        .fetch_one(&self.database)
        .await?;
        Ok(CopyCounts { copies_at_holder, pieces_in_vault })
    }

    /// The size of a holder's copies.
    pub(crate) async fn bytes_at(&self, provider: ProviderId) -> Result<u64, ServiceError> {
        let bytes: i64 = sqlx::query_scalar(
            "SELECT CAST(COALESCE(SUM(size), 0) AS BIGINT) FROM index_copies
             WHERE vault = $1 AND provider = $2 AND kept_until = 0",
        )
        .bind(&self.vault[..])
        .bind(i64::from(provider.0))
        .fetch_one(&self.database)
        .await?;
        Ok(bytes as u64)
    }

    /// Compares the `page` of a holder's list that follows the root `after`. Copies that came after `last_commit` need
    /// not be in it.
    pub(crate) async fn compare(
        &self,
        provider: ProviderId,
        after: B256,
        page: &[B256],
        last_commit: u64,
    ) -> Result<Difference, ServiceError> {
        // A page that is not full is the last, and speaks for all further roots.
        let mut last = page.get(PAGE_ITEMS - 1).copied().unwrap_or(LAST_ROOT);
        let rows: Vec<(Vec<u8>, i64)> = sqlx::query_as(
            "SELECT root, number FROM index_copies
             WHERE vault = $1 AND provider = $2 AND root > $3 AND root <= $4 AND kept_until = 0 ORDER BY root LIMIT $5",
        )
        .bind(&self.vault[..])
        .bind(i64::from(provider.0))
        .bind(&after[..])
        .bind(&last[..])
        .bind(MAX_COMPARED_COPIES as i64)
        .fetch_all(&self.database)
        .await?;
        if let Some((root, _)) = rows.get(MAX_COMPARED_COPIES - 1) {
            last = hash(root)?;
        }
        let listed = page.iter().take(PAGE_ITEMS).copied();
        let mut unknown: BTreeSet<B256> = listed.filter(|root| *root <= last).collect();
        let mut lost = Vec::new();
        for (root, commit_number) in rows {
            let root = hash(&root)?;
            let is_listed = unknown.remove(&root);
            if !is_listed && commit_number as u64 <= last_commit {
                lost.push(root);
            }
        }
        Ok(Difference { lost, unknown, continues_after: (last != LAST_ROOT).then_some(last) })
    }

    /// A holder's first `count` pieces within `roots` that have at least `min_bytes`.
    pub(crate) async fn first_in(
        &self,
        provider: ProviderId,
        roots: Range<B256>,
        min_bytes: u32,
        count: usize,
    ) -> Result<Vec<Piece>, ServiceError> {
        let rows: Vec<(Vec<u8>, i64)> = sqlx::query_as(
            "SELECT root, size FROM index_copies WHERE vault = $1 AND provider = $2 AND root >= $3 AND root < $4
             AND kept_until = 0 AND size >= $5 ORDER BY root LIMIT $6",
        )
        .bind(&self.vault[..])
        .bind(i64::from(provider.0))
        .bind(&roots.start[..])
        .bind(&roots.end[..])
        .bind(i64::from(min_bytes))
        .bind(count as i64)
        .fetch_all(&self.database)
        .await?;
        rows.iter().map(|(root, size)| Ok(Piece { root: hash(root)?, size: *size as u32 })).collect()
    }
}

#[cfg(test)]
mod tests;
