//! When a holder reads which of its pieces, to find damage before a reader or a repair needs them.
//!
//! The time of a period is spread over all possible roots, like the hand of a clock. Roots are hashes, so the reading
//! is even however much a holder has, and one number says how far it has got.

use std::ops::Range;

use alloy::primitives::{B256, U256};
use iono_time::MINUTE;

/// A holder that is behind notes its progress after the pieces of this much time.
const MAX_STEP_SECONDS: u64 = 10 * MINUTE;

/// The pieces that are read next.
#[derive(Debug, PartialEq, Eq)]
pub struct Step {
    /// The range in which the roots of the pieces lie.
    pub roots: Range<B256>,
    /// The `scrubbed_until` of the next step.
    pub until: u64,
}

/// The next step of a holder that has read what was due before the unix time `scrubbed_until`.
pub fn next_step(scrubbed_until: u64, unix_now: u64, period_seconds: u64) -> Step {
    // A holder that is more than a period behind skips whole periods, so that it keeps its place among the roots.
    let lag_seconds = unix_now.saturating_sub(scrubbed_until);
    let skipped_seconds = (lag_seconds / period_seconds).saturating_sub(1) * period_seconds;
    let since = scrubbed_until.min(unix_now) + skipped_seconds;

    let first_second = since % period_seconds;
    let seconds = (unix_now - since).min(MAX_STEP_SECONDS).min(period_seconds - first_second);
    let root_at = |second: u64| {
        let roots_per_second = U256::MAX.div_ceil(U256::from(period_seconds));
        B256::from(roots_per_second.saturating_mul(U256::from(second)))
    };
    Step { roots: root_at(first_second)..root_at(first_second + seconds), until: since + seconds }
}

#[cfg(test)]
mod tests;
