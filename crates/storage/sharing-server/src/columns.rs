//! Values as the tables have them.

use alloy_primitives::B256;
use iono_storage_api::{Code, ServiceError};
use iono_time::Timestamp;

/// A time as its column has it, in Unix seconds. The database's integers have a sign.
pub(crate) fn time_column(time: Timestamp) -> i64 {
    iono_database::integer(time.as_secs())
}

/// The time in a column.
pub(crate) fn timestamp(column: i64) -> Timestamp {
    Timestamp::from_secs(column.try_into().unwrap_or(0))
}

/// A vault's id in the database.
pub(crate) fn vault_id(bytes: &[u8]) -> Result<B256, ServiceError> {
    B256::try_from(bytes).map_err(|_| Code::Unavailable.because("the database has a damaged id"))
}
