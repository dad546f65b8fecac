//! Values as the tables have them.

use alloy::primitives::B256;
use iono_storage_api::{Code, ServiceError};

/// The present time in Unix seconds. The database's integers have a sign.
pub(crate) fn now() -> i64 {
    iono_database::integer(iono_time::unix_now())
}

/// A vault's id in the database.
pub(crate) fn vault_id(bytes: &[u8]) -> Result<B256, ServiceError> {
    B256::try_from(bytes).map_err(|_| Code::Unavailable.because("the database has a damaged id"))
}
