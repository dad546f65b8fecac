//! An audit that a holder has left unanswered, and when it is repeated.

use std::time::Instant;

use iono_storage_api::HolderHealth;

use crate::proof::Questions;

/// A slow attempt holds up the whole round. So a holder that no longer counts is left alone for this many times as long
/// as its last attempt took.
const PAUSE_FACTOR: u32 = 10;

#[derive(Debug, Clone, Copy)]
pub(crate) struct OpenAudit {
    pub(crate) questions: Questions,
    pause_ends_at: Instant,
}

impl OpenAudit {
    pub(crate) fn after_attempt(questions: Questions, began_at: Instant, ended_at: Instant) -> Self {
        let pause = (ended_at - began_at) * PAUSE_FACTOR;
        Self { questions, pause_ends_at: ended_at + pause }
    }

    /// Whether a round between two regular audits repeats it.
    pub(crate) fn is_due(&self, health: HolderHealth, now: Instant) -> bool {
        health.counts() || now >= self.pause_ends_at
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_silent_holder_is_asked_again_soon_unless_its_attempts_are_slow() {
        let began_at = Instant::now();
        for (health, attempt_seconds, seconds_later, is_due) in [
            (HolderHealth::Unreachable, 600, 60, true),
            (HolderHealth::Silent, 1, 60, true),
            (HolderHealth::Silent, 15, 60, false),
            (HolderHealth::Silent, 15, 180, true),
            (HolderHealth::Silent, 600, 3_000, false),
        ] {
            let ended_at = began_at + Duration::from_secs(attempt_seconds);
            let audit = OpenAudit::after_attempt(Questions::random(0), began_at, ended_at);
            let now = ended_at + Duration::from_secs(seconds_later);
            assert_eq!(
                audit.is_due(health, now),
                is_due,
                "{health:?}, {attempt_seconds} s, {seconds_later} s later"
            );
        }
    }
}
