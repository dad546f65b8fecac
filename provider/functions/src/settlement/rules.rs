//! When a node settles an account. An *account* is a payer's budget between two withdrawals. The nodes count the calls
//! that need no transaction, and a *settlement* has the budget pay one node for them.
//!
//! A settlement costs the node gas that nobody repays, so it lets small sums grow. But a sum that waits can be
//! lost: the payer can withdraw, and another version can spend the budget. So the greater that danger, the smaller
//! the sum that is worth a settlement. Every two seconds, a node asks these questions about each
//! account, in this order:
//!
//! 1. How much can it collect now? [`Limits::due`]
//! 2. Is there a reason to wait, and if not, how urgent is the sum? [`decide`]
//! 3. Is the sum large enough for that urgency? [`exceeds_minimum`] and [`is_worth_gas`]
//!
//! If so, it has a quorum sign its total, and settles unless what they sign is no more than the gas costs.
//!
//! All amounts are in the smallest unit of the function's token.
//!
//! Each settlement of the current version also sets a part of the budget aside for that version's later settlements.
//! This is the *reserve*, and only one version has it at a time.

use std::time::Duration;

use alloy::primitives::{B256, U256};
use iono_time::{Timestamp, days};

/// How long a node leaves an account alone after a failure.
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(20);
/// The shortest time between two attempts to settle one account.
const PAUSE_AFTER_ATTEMPT: Duration = Duration::from_secs(10);
/// How long a node waits before it compares an unchanged sum with the gas price again.
const PAUSE_AFTER_TOO_SMALL: Duration = Duration::from_mins(5);
/// How long a node believes its own mined settlement while the RPC does not show it.
const MINED_IS_BELIEVED_FOR: Duration = Duration::from_mins(10);

/// What limits the part of its earnings that a node can collect from an account.
#[derive(Debug, Clone, Copy)]
pub(super) struct Limits {
    /// The most that the caller has allowed one node to get in all. Triggers have no caller, and so no cap.
    pub(super) cap: Option<U256>,
    /// What earlier settlements have paid this node in all.
    pub(super) already_paid: U256,
    /// What the budget can still pay to nodes, besides the owner's fee.
    pub(super) affordable: U256,
}

impl Limits {
    /// What a settlement pays to a node that has earned `total` from the account since its beginning.
    pub(super) fn due(&self, total: U256) -> U256 {
        let allowed = self.cap.map_or(total, |cap| total.min(cap));
        let unpaid = allowed.saturating_sub(self.already_paid);
        unpaid.min(self.affordable)
    }
}

/// What a node knows about an account at one moment.
#[derive(Debug, Clone, Copy)]
pub(super) struct Facts {
    pub(super) now: Timestamp,
    /// What a settlement would pay this node now.
    pub(super) due: U256,
    /// Whether the RPC still shows the budget as it was before this account began.
    pub(super) is_budget_outdated: bool,
    /// Whether the version has been given an end, or this node's lease is not active.
    pub(super) is_node_ending: bool,
    /// Whether the payer has given notice, and so can soon withdraw the budget.
    pub(super) has_notice: bool,
    /// Another version that is published, and waits to replace this one.
    pub(super) successor: Option<B256>,
    /// Whether a settlement reserves anything. An earlier version keeps the reserve for three days after its end.
    pub(super) can_reserve: bool,
    /// One node's part of what the budget has reserved for this version. No other version can spend a reserve.
    pub(super) reserve_per_node: U256,
}

/// How soon a node has to collect what is due. If several apply, the first one counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Urgency {
    /// The node is ending, the payer has given notice, or a successor is new. What is not collected may be lost.
    LastChance,
    /// An earlier version has the reserve. That lasts for days, so small settlements would spend much on gas.
    AwaitsReserve,
    /// More than half of the node's reserve is due. A settlement collects that, and makes the reserve larger.
    OutgrowsReserve,
    /// A day has passed since the node last had its total signed, or else since it first looked at the account.
    Daily,
    /// Nothing presses.
    Routine,
}

/// What a node does about an account now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Decision {
    Wait(Reason),
    /// The node settles if the sum [exceeds the minimum](exceeds_minimum) and [is worth the gas](is_worth_gas).
    SettleIfLargeEnough(Urgency),
}

/// Why a node waits, whatever gas costs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reason {
    NothingDue,
    BudgetOutdated,
    JustAttempted,
    /// The same sum, with the same urgency, was not worth the gas a short time ago.
    StillTooSmall,
}

/// Decides all that does not depend on prices, so that most looks at an account need no request to the chain.
pub(super) fn decide(facts: &Facts, history: &History) -> Decision {
    if facts.due.is_zero() {
        return Decision::Wait(Reason::NothingDue);
    }
    if facts.is_budget_outdated {
        return Decision::Wait(Reason::BudgetOutdated);
    }
    if facts.now < history.signed_or_first_seen_at + PAUSE_AFTER_ATTEMPT {
        return Decision::Wait(Reason::JustAttempted);
    }
    let urgency = urgency(facts, history);
    if let Some(last) = history.too_small
        && last.due == facts.due
        && last.urgency == urgency
        && facts.now < last.at + PAUSE_AFTER_TOO_SMALL
    {
        return Decision::Wait(Reason::StillTooSmall);
    }
    Decision::SettleIfLargeEnough(urgency)
}

fn urgency(facts: &Facts, history: &History) -> Urgency {
    // A successor may wait for days while calls go on. Each settlement costs gas, so it is a reason only once.
    let has_new_successor = facts.successor.is_some() && facts.successor != history.handled_successor;
    if facts.is_node_ending || facts.has_notice || has_new_successor {
        Urgency::LastChance
    } else if !facts.can_reserve {
        Urgency::AwaitsReserve
    } else if facts.due > facts.reserve_per_node / U256::from(2) {
        Urgency::OutgrowsReserve
    } else if facts.now >= history.signed_or_first_seen_at + days(1) {
        Urgency::Daily
    } else {
        Urgency::Routine
    }
}

/// Whether a sum is large enough to be settled. A routine settlement needs more than a dollar, however cheap gas is.
/// The others have no minimum.
pub(super) fn exceeds_minimum(due: U256, one_dollar: U256, urgency: Urgency) -> bool {
    urgency != Urgency::Routine || due > one_dollar
}

/// Whether a sum is worth the gas of its settlement. `break_even` is what the node has to earn to pay for that gas. The
/// sum has to be above a multiple of it, so no node ever settles at a loss.
pub(super) fn is_worth_gas(due: U256, break_even: U256, urgency: Urgency) -> bool {
    let multiple: u64 = match urgency {
        Urgency::LastChance => 1,
        Urgency::OutgrowsReserve => 3,
        Urgency::AwaitsReserve | Urgency::Daily => 10,
        Urgency::Routine => 50,
    };
    due > break_even * U256::from(multiple)
}

/// What a node remembers of its attempts to settle one account. A restart keeps only the first field.
#[derive(Debug, Clone, Copy)]
pub(super) struct History {
    /// When a quorum last signed this node's total. Until then, it is when the node first looked at the account.
    pub(super) signed_or_first_seen_at: Timestamp,
    failed_at: Option<Timestamp>,
    mined: Option<Mined>,
    too_small: Option<TooSmall>,
    /// The successor that was waiting when the node last settled, or found the sum not worth the gas.
    handled_successor: Option<B256>,
}

/// The node's last settlement.
#[derive(Debug, Clone, Copy)]
struct Mined {
    at: Timestamp,
    /// What the account has paid the node in all, this settlement included.
    paid_in_all: U256,
}

/// The last sum that was not worth the gas.
#[derive(Debug, Clone, Copy)]
struct TooSmall {
    at: Timestamp,
    due: U256,
    urgency: Urgency,
}

impl History {
    pub(super) fn new(now: Timestamp) -> Self {
        Self {
            signed_or_first_seen_at: now,
            failed_at: None,
            mined: None,
            too_small: None,
            handled_successor: None,
        }
    }

    /// Whether the node leaves the account alone, because something has just failed.
    pub(super) fn is_paused(&self, now: Timestamp) -> bool {
        self.failed_at.is_some_and(|failed_at| now < failed_at + PAUSE_AFTER_FAILURE)
    }

    /// What the account has paid this node in all. An RPC may be late with the node's last settlement, so that
    /// counts for a while. After that the chain alone counts, since a re-org may have removed the settlement.
    pub(super) fn already_paid(&self, paid_on_chain: U256, now: Timestamp) -> U256 {
        match self.mined {
            Some(mined) if now < mined.at + MINED_IS_BELIEVED_FOR => paid_on_chain.max(mined.paid_in_all),
            _ => paid_on_chain,
        }
    }

    pub(super) fn note_failure(&mut self, now: Timestamp) {
        self.failed_at = Some(now);
    }

    pub(super) fn note_too_small(&mut self, facts: &Facts, urgency: Urgency) {
        self.too_small = Some(TooSmall { at: facts.now, due: facts.due, urgency });
        self.handled_successor = facts.successor;
    }

    pub(super) fn note_attempt(&mut self, now: Timestamp) {
        self.signed_or_first_seen_at = now;
    }

    pub(super) fn note_mined(&mut self, facts: &Facts, paid_in_all: U256) {
        self.mined = Some(Mined { at: facts.now, paid_in_all });
        self.handled_successor = facts.successor;
    }
}

#[cfg(test)]
mod tests;
