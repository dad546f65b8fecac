//! The hidden object that tells writers to leave unused slices to [notices](iono_storage_rules::undo). It spares each write a
//! look at the undo time. Nobody gains by removing it, since the indexer goes by the owner's record.

use iono_storage_api::ServiceError;
use iono_vault::ObjectName;
use sqlx::SqliteExecutor;

use crate::draft::Draft;

pub(crate) fn name() -> ObjectName {
    ObjectName::internal("needs-notices")
}

pub(crate) async fn is_set(index: impl SqliteExecutor<'_>) -> Result<bool, ServiceError> {
    let query = sqlx::query("SELECT 1 FROM objects WHERE name = ?").bind(name().to_string().into_bytes());
    Ok(query.fetch_optional(index).await?.is_some())
}

/// Whether the draft sets the marker, which then already holds for its own commit.
pub(crate) fn is_set_by(draft: &Draft) -> bool {
    draft.object(&name()).is_some()
}
