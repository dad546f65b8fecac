//! Members for the tests of rules.

use alloy::primitives::aliases::U96;
use iono_storage_rules::holders::Member;
use iono_storage_rules::money::earnings::Account;
use iono_time::Timestamp;

use crate::fixtures::{PRICES, TERABYTE, precise, units};

pub(crate) fn account(earned_cents: u64, signed_cents: u64) -> Account {
    Account {
        salt: Some(U96::ZERO),
        earned: precise(earned_cents),
        signed: units(signed_cents),
        counted_at: Some(Timestamp::EPOCH),
        ..Account::default()
    }
}

/// A healthy holder that has a terabyte, and room for another.
pub(crate) fn holder() -> Member {
    Member {
        account: account(0, 0),
        prices: Some(PRICES),
        bytes: TERABYTE,
        free_bytes: TERABYTE,
        ..Member::default()
    }
}
