//! What a payee has earned, and how much of that the indexer has signed. Each holder has an account, and so has the
//! indexer for its fee.

use alloy::primitives::aliases::U96;
use iono_storage_api::{FundView, PreciseAmount, TokenUnits};
use iono_usage::Channel;
use serde::{Deserialize, Serialize};

/// The totals of a payee's present channel. The database has its fields in this order.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Account {
    /// The salt of the channel, or `None` until the payee has one. A later channel has a higher salt.
    pub(crate) salt: Option<U96>,
    /// All that the payee has earned in this channel, whether or not it is signed.
    pub(crate) earned: PreciseAmount,
    /// The part of `earned` that is for traffic.
    pub(crate) traffic: PreciseAmount,
    /// The total of the highest voucher for this channel.
    pub(crate) signed: TokenUnits,
    /// The chain's time up to which `earned` includes rent.
    pub(crate) counted_at: Option<u64>,
}

impl Account {
    /// Moves the account to `channel` if that is a later one. What was earned and never signed moves along.
    pub(crate) fn follow(&mut self, channel: &Channel, view: &FundView) {
        let is_later = self.salt.is_none_or(|salt| salt < channel.key.salt);
        if !is_later {
            return;
        }
        self.earned = self.unsigned(view) + view.precise(channel.paid);
        self.salt = Some(channel.key.salt);
        self.traffic = view.precise(channel.traffic);
        self.signed = channel.paid;
    }

    pub(crate) fn has_channel(&self) -> bool {
        self.salt.is_some()
    }

    pub(crate) fn earn_by_traffic(&mut self, amount: PreciseAmount) {
        self.earned += amount;
        self.traffic += amount;
    }

    /// Raises the signed total to what is earned, as far as the channel's limit allows. It never falls.
    pub(crate) fn sign_up_to(&mut self, limit: TokenUnits, view: &FundView) {
        let payable = view.units(self.earned).min(limit);
        self.signed = self.signed.max(payable);
    }

    /// Whether all that is earned is signed.
    pub(crate) fn is_paid(&self, view: &FundView) -> bool {
        self.signed >= view.units(self.earned)
    }

    /// The part of the debt that a holder claims which this account does not know of yet.
    pub(crate) fn uncounted(&self, claimed_debt: PreciseAmount, view: &FundView) -> PreciseAmount {
        claimed_debt.saturating_sub(self.unsigned(view))
    }

    fn unsigned(&self, view: &FundView) -> PreciseAmount {
        self.earned.saturating_sub(view.precise(self.signed))
    }
}

#[cfg(test)]
mod tests;
