//! Tells from an [`Error`] why a spending key has not paid.

use iono_bindings::IEscrow::Escrow_Insufficient;
use iono_bindings::ILeaseBook::LeaseBook_BeyondBracket;
use iono_bindings::IOrderBook::{OrderBook_BelowMinimumDeposit, OrderBook_BeyondBracket};
use iono_bindings::ISpendingKey::{
    SpendingKey_Expired, SpendingKey_NotSigner, SpendingKey_OtherController, SpendingKey_OverLimit,
    SpendingKey_RateTooHigh,
};

use crate::error::Error;

/// Why a call through a spending key was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum KeyRefusal {
    /// Too little is left of the daily limit.
    OverLimit,
    /// The lease's rate is above the key's highest one.
    RateTooHigh,
    /// The key's escrow account has too little, and only the key's owner deposits.
    NoFunds,
    /// The account is not the key's signer, or not any more.
    Revoked,
    /// The key's time has ended.
    Expired,
    /// Another controller has claimed the group of leases, such as a service's replicas. Only the latest to claim a
    /// group may order in it.
    OtherController,
}

impl Error {
    /// Why a spending key has refused, if that is the cause.
    pub fn key_refusal(&self) -> Option<KeyRefusal> {
        let causes = [
            (self.is_revert::<SpendingKey_OverLimit>(), KeyRefusal::OverLimit),
            (self.is_revert::<SpendingKey_RateTooHigh>(), KeyRefusal::RateTooHigh),
            (self.is_revert::<SpendingKey_NotSigner>(), KeyRefusal::Revoked),
            (self.is_revert::<SpendingKey_Expired>(), KeyRefusal::Expired),
            (self.is_revert::<SpendingKey_OtherController>(), KeyRefusal::OtherController),
            (self.is_revert::<Escrow_Insufficient>(), KeyRefusal::NoFunds),
            (self.is_revert::<OrderBook_BelowMinimumDeposit>(), KeyRefusal::NoFunds),
            (self.is_revert::<OrderBook_BeyondBracket>(), KeyRefusal::NoFunds),
            (self.is_revert::<LeaseBook_BeyondBracket>(), KeyRefusal::NoFunds),
        ];
        causes.into_iter().find(|(is_cause, _)| *is_cause).map(|(_, refusal)| refusal)
    }
}
