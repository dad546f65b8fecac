//! What the cache knows of snapshots: how much has happened since the last, and how far the next has come.
//!
//! A snapshot is a run of commits that state the whole vault again, and its base is the last commit before them. The
//! table `replayed` has the number of records that each later commit changes, which a new machine would have to replay.

use iono_database::integer;
use iono_storage_api::ServiceError;
use iono_storage_rules::snapshot::Replay;
use iono_vault::{Head, decode, encode};

use super::page::Progress;
use crate::index::Index;

/// What a new machine has to read, as far as this one knows.
pub(super) async fn replay(index: &Index) -> Result<Replay, ServiceError> {
    // `note_snapshot` deletes the rows of `replayed` up to the base. The table has such rows only if this machine has
    // applied those commits after it learnt of the snapshot, and they are subtracted here.
    let query = sqlx::query_as(
        "SELECT base, replayed_records - (SELECT COALESCE(SUM(records), 0) FROM replayed WHERE number <= base)
         FROM totals, (SELECT COALESCE(MAX(base), 0) AS base FROM snapshot)",
    );
    let (base, records) = query.fetch_one(&index.pool).await?;
    Ok(Replay { commits: index.head().await?.number.saturating_sub(base), records })
}

/// The number of objects and slices that a snapshot would state.
pub(super) async fn count_live_records(index: &Index) -> Result<u64, ServiceError> {
    let query = sqlx::query_scalar("SELECT objects + internal_objects + live_slices FROM totals");
    Ok(query.fetch_one(&index.pool).await?)
}

/// Notes a finished snapshot, unless a later one is known. An unfinished one is then given up.
pub(super) async fn note_snapshot(index: &Index, base: Head) -> Result<(), ServiceError> {
    for statement in [
        "INSERT INTO snapshot VALUES (0, ?1, NULL) ON CONFLICT DO UPDATE SET base = ?1, progress = NULL WHERE base < ?1",
        "DELETE FROM replayed WHERE number <= ?1",
    ] {
        sqlx::query(statement).bind(integer(base.number)).execute(&index.pool).await?;
    }
    Ok(())
}

/// The snapshot that a command on this machine has begun and not finished.
pub(super) async fn progress(index: &Index) -> Result<Option<Progress>, ServiceError> {
    let query = sqlx::query_scalar("SELECT progress FROM snapshot WHERE progress IS NOT NULL");
    let record: Option<Vec<u8>> = query.fetch_optional(&index.pool).await?;
    Ok(record.and_then(|record| decode(&record).ok()))
}

/// Nothing is kept if another process has finished that snapshot, or a later one.
pub(super) async fn keep_progress(index: &Index, progress: &Progress) -> Result<(), ServiceError> {
    sqlx::query(
        "INSERT INTO snapshot VALUES (0, 0, ?1) ON CONFLICT DO UPDATE SET progress = ?1 WHERE base < ?2",
    )
    .bind(encode(progress))
    .bind(integer(progress.base.number))
    .execute(&index.pool)
    .await?;
    Ok(())
}
