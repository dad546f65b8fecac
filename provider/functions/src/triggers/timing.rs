//! A *trigger* is a rule that calls a function, such as a schedule. A [`Firing`] is one occasion on which it did so. A
//! firing may have to wait for its call, and meanwhile another version may replace the one under which it fired. This
//! module decides whether a version runs a waiting firing, leaves it to another version, or drops it.
//!
//! The contract takes a report only for a few minutes after its call's time. So a firing that has waited longer is
//! *late*, and gets a call with a later time. That time moves in steps, so that nodes arrive at the same call without
//! a message.

use std::time::Duration;

use alloy::primitives::B256;
use iono_function_protocol::queue::DropReason;
use iono_time::{Timestamp, days};

use super::firing::{Cause, Firing};

/// The longest time that a firing waits.
pub(super) const MAX_WAIT: Duration = days(1);

/// What decides about waiting firings, as one version sees it at one block.
#[derive(Debug, Clone)]
pub(super) struct Timing {
    pub(super) now: Timestamp,
    pub(super) version: B256,
    pub(super) starts_at: Timestamp,
    pub(super) ends_at: Option<Timestamp>,
    /// Whether the function has no version that takes calls.
    pub(super) is_closed: bool,
    /// The time from a call's time to its deadline.
    pub(super) timeout: Duration,
    /// The longest time of a round.
    pub(super) round_time: Duration,
    /// The version's triggers, as [`Firing::trigger`] names them.
    pub(super) triggers: Vec<B256>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TriggerDecision {
    Run { call_time: Timestamp },
    LeaveToOtherVersion,
    Drop(DropReason),
}

impl Timing {
    /// Decides what happens to a waiting firing. `has_fired_again` says whether the same trigger has a newer firing.
    pub(super) fn decide(&self, firing: &Firing, has_fired_again: bool) -> TriggerDecision {
        let waited = self.now.saturating_duration_since(firing.time);
        if waited > MAX_WAIT {
            return TriggerDecision::Drop(DropReason::WaitedTooLong);
        }
        let fired_in_this_version = firing.version == self.version;
        let fired_before_end = self.ends_at.is_none_or(|ends_at| firing.time < ends_at);
        // While the call can have the firing's own time, it belongs to the version that took calls at that time.
        if !self.is_late(firing) {
            return if fired_in_this_version && fired_before_end {
                TriggerDecision::Run { call_time: firing.time }
            } else {
                TriggerDecision::LeaveToOtherVersion
            };
        }
        // The function is closed, so no version will run the firing. But a version that had ended before a later one
        // saw the firing has nothing to do with it, and leaves the dropping to that one.
        if self.is_closed && (fired_in_this_version || fired_before_end) {
            return TriggerDecision::Drop(DropReason::Removed);
        }
        // A late firing gets a new time, so it belongs to the version that takes calls now.
        if !self.takes_calls() {
            return TriggerDecision::LeaveToOtherVersion;
        }
        // The owner has published this version without the trigger, and so wants no more of its calls.
        if !self.triggers.contains(&firing.trigger) {
            return TriggerDecision::Drop(DropReason::Removed);
        }
        match firing.cause {
            // An audit proves nothing if a node has hours to fetch the data.
            Cause::Draw => TriggerDecision::Drop(DropReason::WaitedTooLong),
            // All ticks of a schedule have the same input, and the payer would pay for each.
            Cause::Tick if has_fired_again => TriggerDecision::Drop(DropReason::Overtaken),
            Cause::Tick | Cause::Log { .. } => {
                let since_latest_step = Duration::from_secs(waited.as_secs() % self.step().as_secs());
                let latest_step = self.now - since_latest_step;
                TriggerDecision::Run { call_time: latest_step.max(self.starts_at) }
            }
        }
    }

    /// Whether it is too late to start a call that has the firing's own time.
    pub(super) fn is_late(&self, firing: &Firing) -> bool {
        self.now >= firing.time + self.step()
    }

    pub(super) fn takes_calls(&self) -> bool {
        self.starts_at <= self.now && self.ends_at.is_none_or(|ends_at| self.now < ends_at)
    }

    /// The whole seconds by which the time of a late call advances. A step is shorter than the timeout, so that a call
    /// which starts at its end can still be delivered.
    fn step(&self) -> Duration {
        let margin = self.round_time.min(self.timeout / 3);
        let step_secs = self.timeout.as_secs() - margin.as_secs();
        Duration::from_secs(step_secs.max(1))
    }

    /// A version with the default timeout, whose steps have 222 seconds.
    #[cfg(test)]
    pub(super) fn example(now: Timestamp) -> Self {
        Self {
            now,
            version: B256::ZERO,
            starts_at: Timestamp::from_secs(500),
            ends_at: None,
            is_closed: false,
            timeout: Duration::from_secs(312),
            round_time: Duration::from_secs(90),
            triggers: vec![B256::ZERO],
        }
    }
}

#[cfg(test)]
mod tests;
