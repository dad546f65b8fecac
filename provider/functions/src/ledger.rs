//! What each node has earned of one account by calls without a transaction.
//!
//! A node counts the reports that it sees. For what it has missed, it adopts what others vouch for, but only up to a
//! period whose calls have all ended, so no call counts twice.

use std::collections::BTreeMap;

use alloy::primitives::U256;
use iono_functions::wire::vouched;
use iono_rounds::{Call, Signature};
use serde::{Deserialize, Serialize};

/// Seconds of a period.
pub(crate) const PERIOD: u64 = 600;
/// Periods after which all their calls have ended.
pub(crate) const OPEN_PERIODS: u64 = 7;
/// Periods that stay apart, for peers whose clocks differ.
const KEPT_PERIODS: u64 = 12;

/// A caller's signed cap.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Cap {
    #[serde(with = "iono_rounds::amount")]
    pub(crate) amount: u128,
    pub(crate) signature: Signature,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Ledger {
    /// Names the account in a settlement; the call with the highest cap.
    pub(crate) call: Call,
    pub(crate) cap: Option<Cap>,
    /// The time of the latest call that was counted, in unix seconds.
    #[serde(default)]
    pub(crate) latest: u64,
    /// What each node has earned in each period. The first one also has all earlier ones.
    periods: BTreeMap<u64, Vec<U256>>,
    nodes: usize,
}

impl Ledger {
    pub(crate) fn new(call: Call, nodes: usize) -> Self {
        Self { call, cap: None, latest: 0, periods: BTreeMap::new(), nodes }
    }

    /// Keeps the highest.
    pub(crate) fn note_cap(&mut self, call: Call, cap: Cap) {
        if self.cap.is_none_or(|known| known.amount < cap.amount) {
            (self.call, self.cap) = (call, Some(cap));
        }
    }

    /// Counts a call of this unix time.
    pub(crate) fn add(&mut self, time: u64, shares: &[U256]) {
        let sums = self.periods.entry(time / PERIOD).or_insert_with(|| vec![U256::ZERO; self.nodes]);
        sums.iter_mut().zip(shares).for_each(|(sum, share)| *sum = sum.saturating_add(*share));
    }

    /// Of the calls before a period.
    pub(crate) fn before(&self, period: u64) -> Vec<U256> {
        let total = |node| {
            self.periods
                .range(..period)
                .fold(U256::ZERO, |sum, (_, sums): (_, &Vec<U256>)| sum.saturating_add(sums[node]))
        };
        (0..self.nodes).map(total).collect()
    }

    pub(crate) fn totals(&self) -> Vec<U256> {
        self.before(u64::MAX)
    }

    /// Whether it has calls that `adopt` has not covered at this period.
    pub(crate) fn has_calls_since(&self, period: u64) -> bool {
        self.periods.range(period..).next().is_some()
    }

    /// Raises the totals before a period to what the statements of other nodes vouch for, and merges old periods.
    pub(crate) fn adopt(&mut self, period: u64, stated: &[Vec<U256>]) {
        let own = self.before(period);
        let missed = |node: usize| {
            let values = stated.iter().filter_map(|totals| totals.get(node).copied()).chain([own[node]]);
            vouched(self.nodes, values.collect()).saturating_sub(own[node])
        };
        let missed: Vec<U256> = (0..self.nodes).map(missed).collect();
        if missed.iter().any(|amount| !amount.is_zero()) {
            self.add(period.saturating_sub(1) * PERIOD, &missed);
        }
        let first = period.saturating_sub(KEPT_PERIODS);
        let old = self.before(first + 1);
        self.periods = self.periods.split_off(&(first + 1));
        self.add(first * PERIOD, &old);
    }
}

#[cfg(test)]
mod tests {
    use alloy::primitives::{Address, B256};
    use iono_rounds::{Account, Kind};

    use super::*;

    #[test]
    fn missed_calls_are_adopted_once_and_a_liar_adds_nothing() {
        let account = Account { payer: Address::ZERO, caller: Address::ZERO, kind: Kind::Signed, epoch: 0 };
        let call = Call { version: B256::ZERO, account, time: 0, nonce: B256::ZERO, input: B256::ZERO };
        let (mut ledger, each) = (Ledger::new(call, 4), |amount: u64| vec![U256::from(amount); 4]);
        ledger.add(PERIOD, &each(10));
        ledger.add(100 * PERIOD, &each(1));
        ledger.adopt(50, &[each(1_000_000), each(10), each(10)]);
        assert_eq!(ledger.totals(), each(11));
        for _ in 0..2 {
            ledger.adopt(50, &[each(1_000_000), each(30), each(10)]);
            assert_eq!((ledger.before(50), ledger.totals()), (each(30), each(31)));
        }
        let stored: Ledger = serde_json::from_value(serde_json::to_value(&ledger).unwrap()).unwrap();
        assert_eq!(stored.totals(), each(31));
    }
}
