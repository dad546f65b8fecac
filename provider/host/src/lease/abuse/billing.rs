//! A provider's owner can cut the network of a lease for abuse. This module decides when such a lease is paused, so
//! that its tenant does not pay, and when it is closed without a loss of stake.
//!
//! `LeaseBook` takes no stake for a close as `PolicyViolation` if the lease has earned at least the token's smallest
//! unit since its last update. So the pause leaves that unit billed. The contract also refuses that close during the
//! fault delay, a fixed time after the lease's start.
//!
//! The close is sent only for a paused lease. A tenant could update an active one just before it, with a quote that it
//! has kept, and the lease would then count as having earned nothing.

#[cfg(test)]
mod tests;

use std::time::Duration;

use iono_bindings::LeaseWords;
use iono_primitives::{CloseReason, LeaseState};
use iono_time::{Timestamp, days};

use super::Cut;
use crate::market::lease::ARBITER;
use crate::market::lease_times::LeaseTimes as _;
use crate::market::reader::CloseRules;
use crate::transactor::LeaseAction;

/// After this time a cut ends its lease. Otherwise a provider could wait for the tenant to leave, and have no end
/// for abuse on its record. A tenant would also compute for free meanwhile.
pub const MAX_CUT: Duration = days(1);
/// Decimals of a rate.
const RATE_DECIMALS: u8 = 18;

/// A lease whose network is cut, at one moment.
#[derive(Debug, Clone, Copy)]
pub struct CutLease<'a> {
    /// The lease's state on chain.
    pub words: &'a LeaseWords,
    /// The owner's decision to cut the network.
    pub cut: &'a Cut,
    /// Downtime that no pause has given back yet. It may have begun before the cut.
    pub owed: Duration,
    /// Timestamp of the newest block.
    pub chain_now: Timestamp,
    /// This machine's clock.
    pub host_now: Timestamp,
}

impl CutLease<'_> {
    /// The change on chain that is due.
    #[must_use]
    pub fn next_action(&self, rules: CloseRules) -> Option<LeaseAction> {
        // The contract refuses to blame the tenant of a provider that was proven down.
        if self.chain_now >= self.words.end() || self.words.paused_by == ARBITER {
            return None;
        }
        match self.words.lease_state()? {
            LeaseState::Active => self.pause(rules),
            LeaseState::Paused if self.is_end_due(rules) => self.end(rules),
            _ => None,
        }
    }

    fn pause(&self, rules: CloseRules) -> Option<LeaseAction> {
        let unserved_since = self.chain_now - self.time_cut().max(self.owed);
        // The lease is closed once its pause is as old as the longest safe pause. So the pause is dated back by at most
        // half of that, or the end could be due at once.
        let earliest_safe = self.chain_now - safe_pause(rules) / 2;
        let since = unserved_since.max(earliest_safe).max(self.earns_at());
        (since <= self.chain_now).then_some(LeaseAction::Pause { since })
    }

    fn is_end_due(&self, rules: CloseRules) -> bool {
        let paused_for = self.chain_now.saturating_duration_since(self.paused_since());
        self.cut.ends_lease || self.time_cut() >= MAX_CUT || paused_for >= safe_pause(rules)
    }

    fn end(&self, rules: CloseRules) -> Option<LeaseAction> {
        if self.paused_since() < self.earns_at() {
            // This pause began before the lease had earned a unit, so a close would cost stake. The lease is resumed,
            // and the next pause leaves the missing unit billed.
            return Some(LeaseAction::Resume);
        }
        let is_allowed = self.chain_now >= self.words.start() + rules.fault_delay;
        is_allowed.then_some(LeaseAction::Close { reason: CloseReason::PolicyViolation })
    }

    fn time_cut(&self) -> Duration {
        self.host_now.saturating_duration_since(self.cut.began_at())
    }

    fn paused_since(&self) -> Timestamp {
        self.words.stopped_at().unwrap_or(Timestamp::EPOCH)
    }

    /// The time up to which the lease has to be billed to earn one unit. Settled time is left out, since the words do not
    /// say whether an update has made the contract forget it.
    fn earns_at(&self) -> Timestamp {
        let LeaseWords { rate, decimals, .. } = *self.words;
        if rate == 0 {
            return Timestamp::MAX;
        }
        let unit = 10_u128.pow(RATE_DECIMALS.saturating_sub(decimals).into());
        let seconds = u64::try_from(unit.div_ceil(rate)).unwrap_or(u64::MAX);
        self.words.free_until() + Duration::from_secs(seconds)
    }
}

/// The longest safe pause. After the market's longest pause, anybody can close the lease at the cost of the
/// provider's stake.
fn safe_pause(rules: CloseRules) -> Duration {
    Duration::from_secs(rules.max_pause_seconds / 2)
}
