//! The records of a vault's snapshots, and the deletion of the commits that they replace.
//!
//! A *snapshot* is a stretch of the journal that states the whole vault again, so a reader does not need the commits up
//! to its *base*. To *trim* is to delete those commits, and the snapshot at which the journal then begins is its
//! *origin*. A snapshot becomes the origin only after a delay, the vault's undo time, which runs from its `seen_at`.

use alloy::primitives::B256;
use iono_storage_api::database::integer;
use iono_storage_api::{ServiceError, Snapshots};
use iono_time::Timestamp;
use iono_vault::{Head, Signed, Snapshot, decode, encode};
use sqlx::AnyPool;

use crate::database;

pub(crate) struct KnownSnapshots {
    vault: B256,
    database: AnyPool,
}

impl KnownSnapshots {
    pub(super) fn new(vault: B256, database: AnyPool) -> Self {
        Self { vault, database }
    }

    pub(crate) async fn get(&self) -> Result<Snapshots, ServiceError> {
        Ok(Snapshots {
            latest: self
                .find("SELECT body FROM index_snapshots WHERE vault = $1 ORDER BY base DESC LIMIT 1")
                .await?,
            origin: self.find("SELECT body FROM index_snapshots WHERE vault = $1 AND is_origin = 1").await?,
            rollbacks: Vec::new(),
        })
    }

    /// Notes a snapshot. `snapshot` comes from checking `signed`.
    pub(crate) async fn add(
        &self,
        signed: &Signed<Snapshot>,
        snapshot: Snapshot,
    ) -> Result<(), ServiceError> {
        sqlx::query(
            "INSERT INTO index_snapshots (vault, base, body, may_trim) VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING",
        )
        .bind(&self.vault[..])
        .bind(integer(snapshot.base.number))
        .bind(encode(signed))
        .bind(i64::from(snapshot.may_trim))
        .execute(&self.database)
        .await?;
        Ok(())
    }

    /// The last commit that the vault has allowed holders to delete, or 0. Another index may have told them to.
    pub(crate) async fn last_dispensable_commit(&self) -> Result<u64, ServiceError> {
        let base: i64 = sqlx::query_scalar(
            "SELECT COALESCE(MAX(base), 0) FROM index_snapshots WHERE vault = $1 AND may_trim = 1",
        )
        .bind(&self.vault[..])
        .fetch_one(&self.database)
        .await?;
        Ok(base as u64)
    }

    /// Lets the delay of new snapshots run from the chain's time `now`.
    pub(crate) async fn begin_delays(&self, now: Timestamp) -> Result<(), ServiceError> {
        sqlx::query("UPDATE index_snapshots SET seen_at = $2 WHERE vault = $1 AND seen_at = 0")
            .bind(&self.vault[..])
            .bind(integer(now.as_secs()))
            .execute(&self.database)
            .await?;
        Ok(())
    }

    /// The latest snapshot that allows trimming, and that was known by the chain's time `seen_by`.
    pub(crate) async fn next_origin(
        &self,
        seen_by: Timestamp,
    ) -> Result<Option<Signed<Snapshot>>, ServiceError> {
        let body: Option<Vec<u8>> = sqlx::query_scalar(
            "SELECT body FROM index_snapshots WHERE vault = $1 AND may_trim = 1 AND seen_at BETWEEN 1 AND $2
             AND base > (SELECT COALESCE(MAX(base), 0) FROM index_snapshots WHERE vault = $1 AND is_origin = 1)
             ORDER BY base DESC LIMIT 1",
        )
        .bind(&self.vault[..])
        .bind(integer(seen_by.as_secs()))
        .fetch_optional(&self.database)
        .await?;
        Ok(body.map(|body| decode(&body)).transpose()?)
    }

    /// Deletes the commits up to `base`, and makes the known snapshot with that base the origin. Of the commit `base`
    /// only a row with its hash stays, so that the next commit can be checked against it.
    pub(crate) async fn trim(&self, base: Head) -> Result<(), ServiceError> {
        let number = integer(base.number);
        let mut writing = database::write(&self.database).await?;
        for statement in [
            "DELETE FROM index_commits WHERE vault = $1 AND number <= $2",
            "DELETE FROM index_freed WHERE vault = $1 AND number <= $2",
            "DELETE FROM index_snapshots WHERE vault = $1 AND base < $2",
            "UPDATE index_snapshots SET is_origin = 1 WHERE vault = $1 AND base = $2",
            "UPDATE index_vaults SET journal_bytes = (SELECT CAST(COALESCE(SUM(LENGTH(body)), 0) AS BIGINT)
                FROM index_commits WHERE vault = $1 AND number > $2) WHERE vault = $1",
        ] {
            sqlx::query(statement).bind(&self.vault[..]).bind(number).execute(&mut *writing).await?;
        }
        sqlx::query("INSERT INTO index_commits VALUES ($1, $2, $3, $4)")
            .bind(&self.vault[..])
            .bind(number)
            .bind(&base.hash[..])
            .bind(Vec::<u8>::new())
            .execute(&mut *writing)
            .await?;
        Ok(writing.commit().await?)
    }

    async fn find(&self, select: &'static str) -> Result<Option<Signed<Snapshot>>, ServiceError> {
        let body: Option<Vec<u8>> =
            sqlx::query_scalar(select).bind(&self.vault[..]).fetch_optional(&self.database).await?;
        Ok(body.map(|body| decode(&body)).transpose()?)
    }
}
