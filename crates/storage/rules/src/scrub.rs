//! When a holder reads which of its pieces, to find damage before a reader or a repair needs them.
//!
//! The time of a period is spread over all possible roots, like the hand of a clock. Roots are hashes, so the reading
//! is even however much a holder has, and one number says how far it has got.

use std::ops::Range;
use std::time::Duration;

use alloy_primitives::{B256, U256};
use iono_time::Timestamp;

/// A holder that is behind notes its progress after the pieces of this much time.
const MAX_STEP: Duration = Duration::from_mins(10);

/// The pieces that are read next.
#[derive(Debug, PartialEq, Eq)]
pub struct Step {
    /// The range in which the roots of the pieces lie.
    pub roots: Range<B256>,
    /// The `scrubbed_until` of the next step.
    pub until: Timestamp,
}

/// The next step of a holder that has read what was due before `scrubbed_until`. A `period` has at least a second.
pub fn next_step(scrubbed_until: Timestamp, unix_now: Timestamp, period: Duration) -> Step {
    let period_seconds = period.as_secs();
    // A holder that is more than a period behind skips whole periods, so that it keeps its place among the roots.
    let lag_seconds = unix_now.saturating_duration_since(scrubbed_until).as_secs();
    let skipped_seconds = (lag_seconds / period_seconds).saturating_sub(1) * period_seconds;
    let since = scrubbed_until.min(unix_now) + Duration::from_secs(skipped_seconds);

    let first_second = since.as_secs() % period_seconds;
    let rest_of_period = Duration::from_secs(period_seconds - first_second);
    let length = unix_now.saturating_duration_since(since).min(MAX_STEP).min(rest_of_period);
    let root_at = |second: u64| {
        let roots_per_second = U256::MAX.div_ceil(U256::from(period_seconds));
        B256::from(roots_per_second.saturating_mul(U256::from(second)))
    };
    Step { roots: root_at(first_second)..root_at(first_second + length.as_secs()), until: since + length }
}

#[cfg(test)]
mod tests;
