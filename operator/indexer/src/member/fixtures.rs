//! Members for the tests of rules.

use alloy::primitives::aliases::U96;

use super::Member;
use crate::account::Account;
use crate::fixtures::{PRICES, TERABYTE, precise, units};

pub(crate) fn account(earned_cents: u64, signed_cents: u64) -> Account {
    Account {
        salt: Some(U96::ZERO),
        earned: precise(earned_cents),
        signed: units(signed_cents),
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
