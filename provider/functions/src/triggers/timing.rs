//! Which time the call of a waiting trigger gets, and when the trigger is dropped.
//!
//! The contract takes a report only for a few minutes after its call's time. So a trigger that has waited longer gets
//! a call with a later time. That time moves in steps, so that nodes arrive at the same call without a message.
//!
//! All times are unix seconds.

use alloy::primitives::B256;
use iono_functions::backlog::DropReason;
use iono_time::DAY;

use super::firing::{Cause, Firing};

/// The longest time that a trigger waits.
pub(super) const MAX_WAIT_SECS: u64 = DAY;

/// What decides about waiting triggers, as one version sees it at one block.
#[derive(Debug, Clone)]
pub(super) struct Timing {
    pub(super) now: u64,
    pub(super) version: B256,
    pub(super) starts_at: u64,
    pub(super) ends_at: Option<u64>,
    /// Whether the function has no version that takes calls.
    pub(super) is_closed: bool,
    /// The seconds from a call's time to its deadline.
    pub(super) timeout_secs: u64,
    /// The longest time of a round.
    pub(super) round_secs: u64,
    /// The version's triggers, as [`Firing::trigger`] names them.
    pub(super) triggers: Vec<B256>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TriggerDecision {
    Run { call_time: u64 },
    LeaveToOtherVersion,
    Drop(DropReason),
}

impl Timing {
    /// Decides what happens to a waiting trigger. `has_fired_again` says whether its trigger has fired since.
    pub(super) fn decide(&self, firing: &Firing, has_fired_again: bool) -> TriggerDecision {
        let waited_secs = self.now.saturating_sub(firing.time);
        if waited_secs > MAX_WAIT_SECS {
            return TriggerDecision::Drop(DropReason::WaitedTooLong);
        }
        let is_own = firing.version == self.version;
        let is_before_end = self.ends_at.is_none_or(|ends_at| firing.time < ends_at);
        if !self.is_late(firing) {
            return if is_own && is_before_end {
                TriggerDecision::Run { call_time: firing.time }
            } else {
                TriggerDecision::LeaveToOtherVersion
            };
        }
        if self.is_closed && (is_own || is_before_end) {
            return TriggerDecision::Drop(DropReason::Removed);
        }
        if !self.takes_calls() {
            return TriggerDecision::LeaveToOtherVersion;
        }
        if !self.triggers.contains(&firing.trigger) {
            return TriggerDecision::Drop(DropReason::Removed);
        }
        match firing.cause {
            // An audit proves nothing if a node has hours to fetch the data.
            Cause::Draw => TriggerDecision::Drop(DropReason::WaitedTooLong),
            // All ticks of a schedule have the same input, and the payer would pay for each.
            Cause::Tick if has_fired_again => TriggerDecision::Drop(DropReason::Overtaken),
            Cause::Tick | Cause::Log { .. } => {
                let latest_step = self.now - waited_secs % self.step_secs();
                TriggerDecision::Run { call_time: latest_step.max(self.starts_at) }
            }
        }
    }

    /// Whether it is too late to start a call that has the firing's own time.
    pub(super) fn is_late(&self, firing: &Firing) -> bool {
        self.now >= firing.time + self.step_secs()
    }

    pub(super) fn takes_calls(&self) -> bool {
        self.starts_at <= self.now && self.ends_at.is_none_or(|ends_at| self.now < ends_at)
    }

    /// The seconds by which the time of a late call advances. A step is shorter than the timeout, so that a call which
    /// starts at its end can still be delivered.
    fn step_secs(&self) -> u64 {
        let margin_secs = self.round_secs.min(self.timeout_secs / 3);
        (self.timeout_secs - margin_secs).max(1)
    }

    /// A version with the default timeout, whose steps have 222 seconds.
    #[cfg(test)]
    pub(super) fn example(now: u64) -> Self {
        Self {
            now,
            version: B256::ZERO,
            starts_at: 500,
            ends_at: None,
            is_closed: false,
            timeout_secs: 312,
            round_secs: 90,
            triggers: vec![B256::ZERO],
        }
    }
}

#[cfg(test)]
mod tests;
