//! Values as the tables have them.

use alloy::primitives::B256;
use iono_storage_api::{Code, Refusal};

pub(crate) fn now() -> i64 {
    integer(iono_identity::unix_now())
}

/// The database's integers have a sign.
pub(crate) fn integer(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// A vault's id in the database.
pub(crate) fn vault_id(bytes: &[u8]) -> Result<B256, Refusal> {
    B256::try_from(bytes).map_err(|_| Code::Unavailable.because("the database has a damaged id"))
}
