//! A budget as the chain has it.
//!
//! A *budget* is the money in `FunctionBook` that pays for a caller's calls, or for a function's triggers. Any version
//! of the function can be paid from its *balance*. Its *reserve* is set aside for the version in `reservedFor`.

use alloy::primitives::{B256, U256};
use iono_bindings::CallBudget;

/// A budget at one block.
#[derive(Clone)]
pub(crate) struct Budget {
    pub(crate) record: CallBudget,
    /// Whether the function's owner allows the budget's caller to call.
    pub(super) is_caller_allowed: bool,
    /// Whether the budget still owes this version its *key fee*, which pays each node for the gas of a settlement.
    pub(super) owes_key_fee: bool,
    /// What settlements of this version have paid each node since the last withdrawal.
    pub(crate) settled: Vec<U256>,
}

impl Budget {
    /// Whether the payer has announced a withdrawal.
    pub(crate) fn has_notice(&self) -> bool {
        self.record.closesAt != 0
    }

    /// What a version can settle from: the balance, and the reserve unless that belongs to another version.
    pub(crate) fn funds_for(&self, version: B256) -> U256 {
        let record = &self.record;
        let reserve = if self.can_use_reserve(version) { record.reserved } else { 0 };
        U256::from(record.balance) + U256::from(reserve)
    }

    /// Whether the reserve belongs to this version or to none.
    pub(crate) fn can_use_reserve(&self, version: B256) -> bool {
        self.record.reservedFor.is_zero() || self.record.reservedFor == version
    }

    /// The part of a version's funds that no other version can take.
    pub(crate) fn reserve_of(&self, version: B256) -> U256 {
        if self.record.reservedFor == version { U256::from(self.record.reserved) } else { U256::ZERO }
    }
}
