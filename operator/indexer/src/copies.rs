//! Which holder has which piece, and what that adds up to.

use std::ops::Range;

use alloy::primitives::B256;
use bytes::Bytes;
use iono_storage_api::database::{hash, integer};
use iono_storage_api::{Holder, Refusal, SliceCount, Sources};
use iono_vault::{MIN_BILLED_BYTES, Slice};
use sqlx::AnyPool;

use crate::vault::Vault;

pub(crate) async fn count_slices(database: &AnyPool, vault: B256) -> Result<SliceCount, Refusal> {
    let count = sqlx::query_as(
        "SELECT COUNT(*), CAST(COALESCE(SUM(size), 0) AS BIGINT),
            (SELECT COALESCE(MIN(copies), -1) FROM index_health WHERE vault = $1 AND root = slice AND wanted > 0),
            (SELECT COALESCE(MIN(shards), -1) FROM (SELECT COUNT(NULLIF(copies, 0)) AS shards FROM index_health
                WHERE vault = $1 AND root <> slice AND wanted > 0 GROUP BY slice) AS coded)
         FROM index_slices WHERE vault = $1",
    );
    let (slices, bytes, replicas, shards): (i64, i64, i64, i64) =
        count.bind(&vault[..]).fetch_one(database).await?;
    Ok(SliceCount {
        slices: slices as u64,
        bytes: bytes as u64,
        min_replicas: replicas.try_into().ok(),
        min_shards: shards.try_into().ok(),
    })
}

impl Vault {
    /// A verified range of a slice, from any holder.
    pub(crate) async fn read_slice(&self, root: B256, range: Range<u32>) -> Result<Bytes, Refusal> {
        iono_storage_api::read_slice(self, &self.slice(&root[..]).await?, range).await
    }

    /// The root and the provider of each copy of a slice's pieces that is in use.
    pub(crate) async fn copies_of(&self, slice: &Slice) -> Result<Vec<(B256, u32)>, Refusal> {
        let rows = sqlx::query_as(
            "SELECT root, provider FROM index_copies WHERE vault = $1 AND kept_until = 0
             AND root IN (SELECT root FROM index_pieces WHERE vault = $1 AND slice = $2)",
        );
        let rows: Vec<(Vec<u8>, i64)> =
            rows.bind(&self.id[..]).bind(&slice.piece.root[..]).fetch_all(self.database()).await?;
        rows.iter().map(|(root, provider)| Ok((hash(root)?, *provider as u32))).collect()
    }

    /// Does nothing if the piece has been freed meanwhile.
    pub(crate) async fn note_copy(&self, provider: u32, root: B256) -> Result<(), Refusal> {
        let add = sqlx::query(
            "INSERT INTO index_copies SELECT vault, $2, root, size, 0, 0 FROM index_pieces WHERE vault = $1 AND root = $3
             ON CONFLICT (vault, provider, root) DO UPDATE SET kept_until = 0",
        );
        add.bind(&self.id[..]).bind(i64::from(provider)).bind(&root[..]).execute(self.database()).await?;
        Ok(())
    }

    pub(crate) async fn remove_copy(&self, provider: u32, root: B256) -> Result<(), Refusal> {
        let remove = sqlx::query(
            "DELETE FROM index_copies WHERE vault = $1 AND provider = $2 AND root = $3 AND kept_until = 0",
        );
        remove.bind(&self.id[..]).bind(i64::from(provider)).bind(&root[..]).execute(self.database()).await?;
        Ok(())
    }

    /// The journal and a holder's copies, also unused ones that it keeps beyond the chain's time `since`.
    pub(crate) async fn billed_bytes(&self, provider: u32, since: u64) -> Result<u64, Refusal> {
        let bytes = sqlx::query_scalar(
            "SELECT journal_bytes + (SELECT CAST(COALESCE(SUM(CASE WHEN size < $3 THEN $3 ELSE size END), 0) AS BIGINT)
                FROM index_copies WHERE vault = $1 AND provider = $2 AND (kept_until <= 0 OR kept_until > $4))
             FROM index_vaults WHERE vault = $1",
        );
        let bytes = bytes.bind(&self.id[..]).bind(i64::from(provider)).bind(i64::from(MIN_BILLED_BYTES));
        bytes
            .bind(integer(since))
            .fetch_one(self.database())
            .await
            .map(|bytes: i64| bytes as u64)
            .map_err(Into::into)
    }

    /// The time for which a holder keeps its newly unused copies runs from the chain's time `now`.
    pub(crate) async fn begin_retention(&self, provider: u32, now: u64) -> Result<(), Refusal> {
        let begin = sqlx::query(
            "UPDATE index_copies SET kept_until = $3 - kept_until WHERE vault = $1 AND provider = $2 AND kept_until < 0",
        );
        begin
            .bind(&self.id[..])
            .bind(i64::from(provider))
            .bind(integer(now))
            .execute(self.database())
            .await?;
        Ok(())
    }

    /// Forgets unused copies that their holders have deleted by the chain's time `now`.
    pub(crate) async fn expire_copies(&self, now: u64) -> Result<(), Refusal> {
        let forget =
            sqlx::query("DELETE FROM index_copies WHERE vault = $1 AND kept_until > 0 AND kept_until <= $2");
        forget.bind(&self.id[..]).bind(integer(now)).execute(self.database()).await?;
        Ok(())
    }
}

impl Sources for Vault {
    fn ordered(&self, first: &[u32]) -> Vec<(u32, Holder)> {
        let members = self.members();
        let mut all: Vec<_> =
            members.keys().filter_map(|provider| Some((*provider, self.holder(*provider).ok()?))).collect();
        all.sort_by_cached_key(|(provider, _)| {
            // Or a holder could hide a piece, and earn by sending it for its repair.
            let has_penalty = members[provider].penalty > 0;
            (self.is_failing(*provider), has_penalty, !first.contains(provider), rand::random::<u8>())
        });
        all
    }

    fn is_failing(&self, provider: u32) -> bool {
        self.failing.lock().contains(&provider)
    }

    fn note_failure(&self, provider: u32) {
        self.failing.lock().insert(provider);
    }
}
