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

use iono_bindings::LeaseWords;
use iono_primitives::{CloseReason, LeaseState};
use iono_time::DAY;

use super::Cut;
use crate::market::lease::ARBITER;
use crate::market::reader::CloseRules;
use crate::transactor::LeaseAction;

/// After so many seconds a cut ends its lease. Otherwise a provider could wait for the tenant to leave, and have no end
/// for abuse on its record. A tenant would also compute for free meanwhile.
pub const MAX_CUT_SECONDS: u64 = DAY;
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
    pub owed_seconds: u64,
    /// Timestamp of the newest block.
    pub chain_now: u64,
    /// This machine's clock, in unix seconds.
    pub host_now: u64,
}

impl CutLease<'_> {
    /// The change on chain that is due.
    #[must_use]
    pub fn next_action(&self, rules: CloseRules) -> Option<LeaseAction> {
        // The contract refuses to blame the tenant of a provider that was proven down.
        if self.chain_now >= self.words.end || self.words.paused_by == ARBITER {
            return None;
        }
        match self.words.lease_state()? {
            LeaseState::Active => self.pause(rules),
            LeaseState::Paused if self.is_end_due(rules) => self.end(rules),
            _ => None,
        }
    }

    fn pause(&self, rules: CloseRules) -> Option<LeaseAction> {
        let unserved_since = self.chain_now.saturating_sub(self.cut_seconds().max(self.owed_seconds));
        // The lease is closed once its pause is as old as the longest safe pause. So the pause is dated back by at most
        // half of that, or the end could be due at once.
        let earliest_safe = self.chain_now.saturating_sub(safe_pause_seconds(rules) / 2);
        let since = unserved_since.max(earliest_safe).max(self.earns_at());
        (since <= self.chain_now).then_some(LeaseAction::Pause { since })
    }

    fn is_end_due(&self, rules: CloseRules) -> bool {
        let paused_seconds = self.chain_now.saturating_sub(self.words.stopped_at);
        self.cut.ends_lease
            || self.cut_seconds() >= MAX_CUT_SECONDS
            || paused_seconds >= safe_pause_seconds(rules)
    }

    fn end(&self, rules: CloseRules) -> Option<LeaseAction> {
        if self.words.stopped_at < self.earns_at() {
            // This pause began before the lease had earned a unit, so a close would cost stake. The lease is resumed,
            // and the next pause leaves the missing unit billed.
            return Some(LeaseAction::Resume);
        }
        let start = self.words.end.saturating_sub(self.words.duration.into());
        let is_allowed = self.chain_now >= start + rules.fault_delay_seconds;
        is_allowed.then_some(LeaseAction::Close { reason: CloseReason::PolicyViolation })
    }

    fn cut_seconds(&self) -> u64 {
        self.host_now.saturating_sub(self.cut.since)
    }

    /// The time up to which the lease has to be billed to earn one unit. Settled time is left out, since the words do not
    /// say whether an update has made the contract forget it.
    fn earns_at(&self) -> u64 {
        let LeaseWords { rate, decimals, settled_to, unbilled, .. } = *self.words;
        if rate == 0 {
            return u64::MAX;
        }
        let unit = 10_u128.pow(RATE_DECIMALS.saturating_sub(decimals).into());
        let seconds = u64::try_from(unit.div_ceil(rate)).unwrap_or(u64::MAX);
        (settled_to + u64::from(unbilled)).saturating_add(seconds)
    }
}

/// The longest safe pause, in seconds. After the market's longest pause, anybody can close the lease at the cost of the
/// provider's stake.
fn safe_pause_seconds(rules: CloseRules) -> u64 {
    rules.max_pause_seconds / 2
}
