//! What a payee has earned, and how much of that the indexer has signed. Each holder has an account, and so has the
//! indexer for its fee.
//!
//! A payee is paid from a *channel*, money of the fund that is reserved for it. The indexer *signs* vouchers, each for
//! all that the channel owes so far. The payee's channels are told apart by a number, the *salt*.

use alloy_primitives::aliases::U96;
use iono_records::{Channel, FundState, PreciseAmount, TokenUnits};
use iono_time::Timestamp;
use serde::{Deserialize, Serialize};

/// The totals of a payee's present channel. The database has its fields in this order.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Account {
    /// The salt of the channel, or `None` until the payee has one. A later channel has a higher salt.
    pub salt: Option<U96>,
    /// All that the payee has earned in this channel, whether or not it is signed.
    pub earned: PreciseAmount,
    /// The part of `earned` that is for traffic.
    pub traffic: PreciseAmount,
    /// The total of the highest voucher for this channel.
    pub signed: TokenUnits,
    /// The chain's time up to which `earned` includes rent.
    pub counted_at: Option<Timestamp>,
}

impl Account {
    /// Moves the account to `channel` if that is a later one. What was earned and never signed moves along.
    pub fn follow(&mut self, channel: &Channel, view: &FundState) {
        let is_later = self.salt.is_none_or(|salt| salt < channel.key.salt);
        if !is_later {
            return;
        }
        self.earned = self.unsigned(view) + view.precise(channel.paid);
        self.salt = Some(channel.key.salt);
        self.traffic = view.precise(channel.traffic);
        self.signed = channel.paid;
    }

    /// Whether a channel has been opened for the payee.
    pub fn has_channel(&self) -> bool {
        self.salt.is_some()
    }

    /// Whether it is known from when on the payee earns. After a change of indexer that can take days.
    pub fn has_begun(&self) -> bool {
        self.counted_at.is_some()
    }

    /// Adds pay for traffic.
    pub fn earn_by_traffic(&mut self, amount: PreciseAmount) {
        self.earned += amount;
        self.traffic += amount;
    }

    /// Raises the signed total to what is earned, as far as the channel's limit allows. It never falls.
    pub fn sign_up_to(&mut self, limit: TokenUnits, view: &FundState) {
        let payable = view.units(self.earned).min(limit);
        self.signed = self.signed.max(payable);
    }

    /// Whether all that is earned is signed.
    pub fn is_paid(&self, view: &FundState) -> bool {
        self.signed >= view.units(self.earned)
    }

    /// The part of the debt that a holder claims which this account does not know of yet.
    pub fn uncounted(&self, claimed_debt: PreciseAmount, view: &FundState) -> PreciseAmount {
        claimed_debt.saturating_sub(self.unsigned(view))
    }

    /// The vault's owner can sign vouchers too. If it has signed more than the indexer has counted, this raises
    /// `earned` to that total. The owner pays only debts, so the difference must not be taken for an advance on later
    /// rent. The indexer calls this when it has counted all of the holder's rent and traffic.
    pub fn accept_owners_payments(&mut self, view: &FundState) {
        self.earned = self.earned.max(view.precise(self.signed));
    }

    /// What is earned and not signed.
    pub fn unsigned(&self, view: &FundState) -> PreciseAmount {
        self.earned.saturating_sub(view.precise(self.signed))
    }
}

#[cfg(test)]
mod tests;
