//! Whether a node runs a signed call or a trigger.
//!
//! The chain reserves nothing for these calls. So a node admits one only if the budget could pay for it at its
//! highest price, besides all that the account already owes and all its calls that are still open.
//!
//! A *budget* is the money that pays for the calls. Each withdrawal begins a new *epoch* of it, and an *account* is a
//! budget in one epoch. A node *settles* when it has the contract pay what it has earned from an account.

use alloy::primitives::{B256, U256};
use iono_bindings::FunctionVersion;
use iono_function_protocol::contract::{max_share, with_owner_fee};
use iono_function_protocol::wire;
use iono_lease_api::ApiError;

use super::budget::Budget;

/// The most calls of one account that run at the same time.
const MAX_OPEN_CALLS: usize = 32;

/// The kinds of calls that need admission.
#[derive(Debug, Clone, Copy)]
pub(super) enum Source {
    /// A trigger, which may cost `price` with the gas of its report at the present gas price.
    Trigger { price: U256 },
    /// A call over HTTP. Its caller allows each node to get `cap` for all calls of the account together.
    Signed { cap: U256 },
}

/// A call that asks for admission, with all that the decision depends on.
#[derive(Clone)]
pub(super) struct Application<'a> {
    pub(super) source: Source,
    /// The budget's epoch that the call names.
    pub(super) epoch: u32,
    pub(super) budget: &'a Budget,
    pub(super) version_id: B256,
    pub(super) version: &'a FunctionVersion,
    /// This node's place among the nodes.
    pub(super) me: usize,
    /// What each node has earned from the account, whether it is settled or not.
    pub(super) totals: &'a [U256],
    /// The account's calls that are open, without this one.
    pub(super) open_calls: usize,
}

/// Why a call is not admitted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AdmissionError {
    CallerNotAllowed,
    /// The budget was withdrawn since the caller read it, or the RPC is behind.
    OtherEpoch,
    /// The payer has announced a withdrawal.
    Notice,
    /// The version's highest price is above what the payer has accepted.
    PriceAboveLimit,
    BudgetUsedUp,
    /// The key has not paid this version's fee, and other such keys have used up the node's credit.
    KeyFeeOwed,
    CapTooLow {
        needed: U256,
    },
    TooManyOpenCalls,
}

impl Application<'_> {
    /// Admits the call, or gives the first reason against it.
    pub(super) fn decide(&self) -> Result<(), AdmissionError> {
        let budget = self.budget;
        if !budget.is_caller_allowed {
            return Err(AdmissionError::CallerNotAllowed);
        }
        // The contract settles only calls of the budget's present epoch, so any other call would be unpaid.
        if budget.record.epoch != self.epoch {
            return Err(AdmissionError::OtherEpoch);
        }
        // After its notice the payer can withdraw the budget. The time until then is for settling what is owed.
        if budget.has_notice() {
            return Err(AdmissionError::Notice);
        }
        // The owner can publish a dearer version at any time, and the payer's limit protects its budget from that. For
        // a call over HTTP there is no request in which the contract could check the limit.
        if matches!(self.source, Source::Signed { .. }) && budget.record.priceLimit < self.version.maxPrice {
            return Err(AdmissionError::PriceAboveLimit);
        }
        let calls = self.open_calls + 1;
        if !self.can_budget_pay_for(calls) {
            return Err(AdmissionError::BudgetUsedUp);
        }
        // The contract cuts a node's total down to the cap, so work beyond the cap would be unpaid.
        if let Source::Signed { cap } = self.source {
            let needed = self.cap_needed_for(calls);
            if cap < needed {
                return Err(AdmissionError::CapTooLow { needed });
            }
        }
        if calls > MAX_OPEN_CALLS {
            return Err(AdmissionError::TooManyOpenCalls);
        }
        Ok(())
    }

    /// Whether the budget covers its debts, and this many calls at their highest price.
    fn can_budget_pay_for(&self, calls: usize) -> bool {
        let funds = self.budget.funds_for(self.version_id);
        let debts = with_owner_fee(self.version, self.owed_to_nodes());
        let max_price = U256::from(self.version.maxPrice);
        match self.source {
            Source::Signed { .. } => {
                // The highest price includes the gas of a report's transaction, which a signed call does not have.
                let price = max_price - U256::from(self.version.terms.gasCap);
                debts + price * U256::from(calls) <= funds
            }
            Source::Trigger { price } => {
                // A trigger may end with a transaction, which is paid from the balance and never from the reserve.
                let prices = price * U256::from(calls);
                debts + prices <= funds && prices <= U256::from(self.budget.record.balance)
            }
        }
    }

    /// What all nodes together have earned and not settled.
    fn owed_to_nodes(&self) -> U256 {
        self.totals
            .iter()
            .zip(&self.budget.settled)
            .map(|(total, settled)| total.saturating_sub(*settled))
            .sum()
    }

    /// What this node will have earned in all if it gets the most for this many calls.
    fn cap_needed_for(&self, calls: usize) -> U256 {
        // A node that has missed calls may have been paid more than it has counted.
        let earned = self.totals[self.me].max(self.budget.settled[self.me]);
        earned + max_share(self.version) * U256::from(calls)
    }
}

impl From<AdmissionError> for ApiError {
    fn from(error: AdmissionError) -> Self {
        let no_budget = |why: &str| Self::forbidden(wire::NO_BUDGET, why, "`iono fn budget` fills one");
        match error {
            AdmissionError::CallerNotAllowed => Self::forbidden(
                "not_allowed",
                "this key may not call the function",
                "its owner lists callers",
            ),
            AdmissionError::OtherEpoch => Self::conflict(wire::OUTDATED, "the budget has another epoch", ""),
            AdmissionError::Notice | AdmissionError::PriceAboveLimit => {
                no_budget("the budget has its notice, or does not accept this price")
            }
            AdmissionError::BudgetUsedUp => no_budget("the budget is used up"),
            AdmissionError::KeyFeeOwed => {
                no_budget("the function has a new version, whose key fee needs a new deposit")
            }
            AdmissionError::CapTooLow { needed } => {
                Self::conflict(wire::OUTDATED, format!("the cap has to be at least {needed}"), "")
            }
            AdmissionError::TooManyOpenCalls => {
                Self::unavailable(wire::BUSY, format!("this key has {MAX_OPEN_CALLS} open calls"), 1)
            }
        }
    }
}

#[cfg(test)]
mod tests;
