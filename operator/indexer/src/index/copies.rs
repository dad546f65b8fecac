//! The copies that are in use: which holder has which piece.

use std::ops::Range;

use alloy::primitives::B256;
use iono_storage_api::Refusal;
use iono_storage_api::database::hash;
use iono_vault::{Piece, Slice};
use sqlx::AnyPool;

/// A copy of one of a slice's pieces.
pub(crate) struct PlacedCopy {
    pub(crate) root: B256,
    pub(crate) provider: u32,
}

/// A copy that a certain holder should have.
pub(crate) struct ExpectedCopy {
    pub(crate) root: B256,
    /// The number of the commit that brought the copy, or 0 if a repair or an audit did.
    pub(crate) commit_number: u64,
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

    /// Notes a copy. It does nothing if the piece has been freed meanwhile.
    pub(crate) async fn add(&self, provider: u32, root: B256) -> Result<(), Refusal> {
        sqlx::query(
            "INSERT INTO index_copies SELECT vault, $2, root, size, 0, 0 FROM index_pieces WHERE vault = $1 AND root = $3
             ON CONFLICT (vault, provider, root) DO UPDATE SET kept_until = 0",
        )
        .bind(&self.vault[..])
        .bind(i64::from(provider))
        .bind(&root[..])
        .execute(&self.database)
        .await?;
        Ok(())
    }

    pub(crate) async fn remove(&self, provider: u32, root: B256) -> Result<(), Refusal> {
        sqlx::query(
            "DELETE FROM index_copies WHERE vault = $1 AND provider = $2 AND root = $3 AND kept_until = 0",
        )
        .bind(&self.vault[..])
        .bind(i64::from(provider))
        .bind(&root[..])
        .execute(&self.database)
        .await?;
        Ok(())
    }

    pub(crate) async fn of_slice(&self, slice: &Slice) -> Result<Vec<PlacedCopy>, Refusal> {
        let rows: Vec<(Vec<u8>, i64)> = sqlx::query_as(
            "SELECT root, provider FROM index_copies WHERE vault = $1 AND kept_until = 0
             AND root IN (SELECT root FROM index_pieces WHERE vault = $1 AND slice = $2)",
        )
        .bind(&self.vault[..])
        .bind(&slice.piece.root[..])
        .fetch_all(&self.database)
        .await?;
        rows.iter()
            .map(|(root, provider)| Ok(PlacedCopy { root: hash(root)?, provider: *provider as u32 }))
            .collect()
    }

    /// The providers that have the piece with this root.
    pub(crate) async fn holders_of(&self, root: B256) -> Result<Vec<u32>, Refusal> {
        let providers: Vec<i64> = sqlx::query_scalar(
            "SELECT provider FROM index_copies WHERE vault = $1 AND root = $2 AND kept_until = 0",
        )
        .bind(&self.vault[..])
        .bind(&root[..])
        .fetch_all(&self.database)
        .await?;
        Ok(providers.into_iter().map(|provider| provider as u32).collect())
    }

    pub(crate) async fn count(&self, provider: u32) -> Result<CopyCounts, Refusal> {
        let (copies_at_holder, pieces_in_vault) = sqlx::query_as(
            "SELECT COUNT(*), (SELECT COUNT(*) FROM index_pieces WHERE vault = $1)
             FROM index_copies WHERE vault = $1 AND provider = $2 AND kept_until = 0",
        )
        .bind(&self.vault[..])
        .bind(i64::from(provider))
        .fetch_one(&self.database)
        .await?;
        Ok(CopyCounts { copies_at_holder, pieces_in_vault })
    }

    /// A holder's copies whose roots follow `after`, up to and including `last`.
    pub(crate) async fn between(
        &self,
        provider: u32,
        after: B256,
        last: B256,
    ) -> Result<Vec<ExpectedCopy>, Refusal> {
        let rows: Vec<(Vec<u8>, i64)> = sqlx::query_as(
            "SELECT root, number FROM index_copies
             WHERE vault = $1 AND provider = $2 AND root > $3 AND root <= $4 AND kept_until = 0",
        )
        .bind(&self.vault[..])
        .bind(i64::from(provider))
        .bind(&after[..])
        .bind(&last[..])
        .fetch_all(&self.database)
        .await?;
        rows.iter()
            .map(|(root, number)| Ok(ExpectedCopy { root: hash(root)?, commit_number: *number as u64 }))
            .collect()
    }

    /// A holder's first `count` pieces within `roots` that have at least `min_bytes`.
    pub(crate) async fn first_in(
        &self,
        provider: u32,
        roots: Range<B256>,
        min_bytes: u32,
        count: usize,
    ) -> Result<Vec<Piece>, Refusal> {
        let rows: Vec<(Vec<u8>, i64)> = sqlx::query_as(
            "SELECT root, size FROM index_copies WHERE vault = $1 AND provider = $2 AND root >= $3 AND root < $4
             AND kept_until = 0 AND size >= $5 ORDER BY root LIMIT $6",
        )
        .bind(&self.vault[..])
        .bind(i64::from(provider))
        .bind(&roots.start[..])
        .bind(&roots.end[..])
        .bind(i64::from(min_bytes))
        .bind(count as i64)
        .fetch_all(&self.database)
        .await?;
        rows.iter().map(|(root, size)| Ok(Piece { root: hash(root)?, size: *size as u32 })).collect()
    }
}
