//! A *ledger* has what each node has earned from one account by calls without a transaction. A node needs the others'
//! earnings too, since the contract pays only totals that a quorum has signed.
//!
//! A node counts the reports that it sees. For what it has missed, it adopts what others vouch for, but only up to a
//! period whose calls have all ended, so no call counts twice.
//!
//! A period is ten minutes, and its number counts from 1970. A call belongs to the period of its own time. Each list
//! of amounts has one entry for each node, in the smallest unit of the function's token.
//!
//! A total is *vouched for* if more nodes state at least that much than may lie, so that an honest node has counted it.

use std::collections::BTreeMap;
use std::time::Duration;

use alloy::primitives::U256;
use iono_function_protocol::wire::vouched;
use iono_rounds::{Account, Call, Signature};
use iono_time::Timestamp;
use serde::{Deserialize, Serialize};

const PERIOD: Duration = Duration::from_mins(10);
/// Every call ends within an hour, so a period has no open calls this many periods later.
const OPEN_PERIODS: u64 = 7;
/// This many ended periods are not merged, since a peer whose clock is behind may still ask for them.
const KEPT_PERIODS: u64 = 12;

/// The number of the period that has this time.
fn period_of(time: Timestamp) -> u64 {
    time.as_secs() / PERIOD.as_secs()
}

/// The first period that may still have open calls at this time.
pub(crate) fn first_open_period(now: Timestamp) -> u64 {
    period_of(now).saturating_sub(OPEN_PERIODS)
}

/// The most that a caller allows one node to get for all calls of the account, with the caller's signature.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Cap {
    #[serde(with = "iono_rounds::amount")]
    pub(crate) amount: u128,
    pub(crate) signature: Signature,
}

/// The earnings of all nodes from one account, as this node has counted them. It is stored as JSON.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Ledger {
    /// A settlement names the account by one of its calls. With a cap, it is the call for which that was signed.
    pub(crate) call: Call,
    /// The highest cap that the caller has signed.
    pub(crate) cap: Option<Cap>,
    /// The time of the latest call that was counted.
    #[serde(default)]
    pub(super) latest: Timestamp,
    /// What each node has earned in each period. The first entry includes all earlier periods.
    periods: BTreeMap<u64, Vec<U256>>,
    /// The number of nodes.
    nodes: usize,
}

impl Ledger {
    pub(super) fn new(call: Call, nodes: usize) -> Self {
        Self { call, cap: None, latest: Timestamp::EPOCH, periods: BTreeMap::new(), nodes }
    }

    pub(crate) fn account(&self) -> Account {
        self.call.account
    }

    /// Keeps this cap if it is the highest so far.
    pub(super) fn note_cap(&mut self, call: Call, cap: Cap) {
        if self.cap.is_none_or(|known| known.amount < cap.amount) {
            self.call = call;
            self.cap = Some(cap);
        }
    }

    /// Counts what each node gets for a call of this time.
    pub(super) fn count(&mut self, time: Timestamp, shares: &[U256]) {
        self.add(period_of(time), shares);
        self.latest = self.latest.max(time);
    }

    /// What each node has earned in all.
    pub(crate) fn totals(&self) -> Vec<U256> {
        self.totals_before(u64::MAX)
    }

    /// What each node has earned by the calls before this period.
    pub(super) fn totals_before(&self, period: u64) -> Vec<U256> {
        let total_of = |node: usize| {
            let earnings = self.periods.range(..period).map(|(_, amounts)| amounts[node]);
            earnings.fold(U256::ZERO, U256::saturating_add)
        };
        (0..self.nodes).map(total_of).collect()
    }

    /// Whether it has an entry for this period or a later one.
    pub(crate) fn has_calls_since(&self, period: u64) -> bool {
        self.periods.range(period..).next().is_some()
    }

    /// Raises the totals before `period` to what the peers vouch for. `stated` has each peer's totals before it.
    pub(crate) fn adopt(&mut self, period: u64, stated: &[Vec<U256>]) {
        let own = self.totals_before(period);
        let missed_of = |node: usize| {
            let mut counts: Vec<U256> =
                stated.iter().filter_map(|totals| totals.get(node).copied()).collect();
            counts.push(own[node]);
            vouched(self.nodes, counts).saturating_sub(own[node])
        };
        let missed: Vec<U256> = (0..self.nodes).map(missed_of).collect();
        if missed.iter().any(|amount| !amount.is_zero()) {
            // The peers do not say in which periods the missed calls were. In the last period before `period` they are
            // part of every later comparison, and so are not adopted again.
            self.add(period.saturating_sub(1), &missed);
        }
        self.merge_up_to(period.saturating_sub(KEPT_PERIODS));
    }

    /// Puts all earlier periods into this one, so that the ledger does not grow.
    fn merge_up_to(&mut self, period: u64) {
        let merged = self.totals_before(period + 1);
        self.periods = self.periods.split_off(&(period + 1));
        self.add(period, &merged);
    }

    fn add(&mut self, period: u64, amounts: &[U256]) {
        let sums = self.periods.entry(period).or_insert_with(|| vec![U256::ZERO; self.nodes]);
        for (sum, amount) in sums.iter_mut().zip(amounts) {
            *sum = sum.saturating_add(*amount);
        }
    }
}

#[cfg(test)]
mod tests;
