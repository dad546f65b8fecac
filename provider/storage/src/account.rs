//! What a vault owes, and has paid.

use alloy::primitives::U256;
use iono_usage::SignedVoucher;
use serde::{Deserialize, Serialize};

/// A vault's money.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Account {
    /// For all rent and traffic, in 1e-18 whole tokens.
    pub(crate) owed: U256,
    /// What is redeemed or can be, in the same unit.
    pub(crate) paid: U256,
    pub(crate) counted_at: u64,
    pub(crate) counted_sent: u64,
    /// The highest of each channel, the newest last.
    pub(crate) vouchers: Vec<SignedVoucher>,
    pub(crate) paid_at: u64,
    /// It owes more than its credit.
    pub(crate) is_in_arrears: bool,
    pub(crate) lacks_channel: bool,
    /// Counts towards its deletion.
    pub(crate) unpaid_seconds: u64,
}

impl Account {
    pub(crate) fn opened_at(now: u64) -> Self {
        Self { counted_at: now, paid_at: now, ..Self::default() }
    }

    pub(crate) fn is_unpaid(&self) -> bool {
        self.is_in_arrears || self.lacks_channel
    }
}
