//! The hidden object that tells writers not to free unused slices at once, because the vault keeps removed data for a
//! longer undo time. Such a slice gets a [notice](iono_storage_rules::undo) instead, which tells the indexer that its
//! undo time begins.
//!
//! The marker spares each write a request for the undo time. A thief gains nothing by removing it, since the indexer
//! goes by the undo time that the owner has signed.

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
