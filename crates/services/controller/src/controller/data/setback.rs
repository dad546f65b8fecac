//! A snapshot, a handover or a record that has failed, and the pause before its next attempt.

use std::time::{Duration, Instant};

use iono_service_rules::volume_handover::Step;
use iono_tasks::{Backoff, Retries};

/// The backoff after a failed step. Each attempt may stop the primary, and pays for what it has uploaded.
const STEP_RETRY: Backoff = Backoff::doubling(Duration::from_secs(15), Duration::from_hours(1));
/// The pause after a failed snapshot lasts so many times as long as the attempt, up to the interval.
const PAUSE_PER_ATTEMPT_TIME: u32 = 10;

/// A step that has failed.
pub(super) struct Setback {
    step: Step,
    message: String,
    retries: Retries,
    failed_at: Instant,
    /// The delay that the number of failures asks for.
    backoff: Duration,
    attempt_time: Duration,
}

impl Setback {
    /// A failure of this moment. It continues the backoff of an `earlier` failure of the same step.
    pub(super) fn new(step: Step, why: &str, attempt_time: Duration, earlier: Option<Self>) -> Self {
        let message = match step {
            Step::Snapshot(primary) => format!("The snapshot of lease {primary} has failed: {why}"),
            Step::HandOver(_, successor) => format!("The data cannot be moved to lease {successor}: {why}"),
            Step::Record(_) => format!("The vault has not recorded which replica has the data: {why}"),
        };
        let earlier = earlier.filter(|setback| setback.step == step);
        let mut retries = earlier.map_or_else(|| STEP_RETRY.start(), |setback| setback.retries);
        let backoff = retries.next_delay().unwrap_or_default();
        Self { step, message, retries, failed_at: Instant::now(), backoff, attempt_time }
    }

    /// The failure as a sentence for the owner.
    pub(super) fn message(&self) -> &str {
        &self.message
    }

    /// Whether this step still has to wait for its next attempt. `interval` is the time between two snapshots.
    pub(super) fn delays(&self, step: Step, interval: Duration) -> bool {
        self.step == step && self.failed_at.elapsed() < self.pause(interval)
    }

    /// The time until the next attempt. A large snapshot that keeps failing near its end would otherwise keep the
    /// primary stopped, and store a billed copy every hour. A handover is urgent, and has few attempts.
    pub(super) fn pause(&self, interval: Duration) -> Duration {
        if !matches!(self.step, Step::Snapshot(_)) {
            return self.backoff;
        }
        let by_attempt = interval.min(self.attempt_time * PAUSE_PER_ATTEMPT_TIME);
        self.backoff.max(by_attempt)
    }
}
