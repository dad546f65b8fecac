//! Delays between attempts to connect. Each is about a fourth of the time spent so far, up to a limit, so that a
//! client returns soon after a short outage. Jitter keeps clients from reconnecting at the same time.

use std::time::Duration;

use rand::RngExt as _;

const INITIAL_DELAY: Duration = Duration::from_millis(100);
/// The longest delay between two attempts: short enough that a light node reconnects within five seconds after its
/// network returns.
const MAX_DELAY: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(crate) struct Backoff {
    next: Duration,
}

impl Backoff {
    pub(crate) fn new() -> Self {
        Self { next: INITIAL_DELAY }
    }

    /// The next delay: between half and all of a time that grows by a fourth.
    pub(crate) fn next_delay(&mut self) -> Duration {
        let delay = jitter(self.next);
        self.next = (self.next * 5 / 4).min(MAX_DELAY);
        delay
    }
}

/// A random time between half of `time` and `time`.
pub(crate) fn jitter(time: Duration) -> Duration {
    time.mul_f64(rand::rng().random_range(0.5..=1.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_grow_to_their_bound_and_differ() {
        let mut backoff = Backoff::new();
        let waits: Vec<Duration> = (0..30).map(|_| backoff.next_delay()).collect();
        assert!(waits[0] <= INITIAL_DELAY && waits[0] >= INITIAL_DELAY / 2);
        assert!(waits.iter().all(|wait| *wait <= MAX_DELAY));
        let mut tried = Duration::ZERO;
        for wait in &waits {
            assert!(*wait <= INITIAL_DELAY + tried / 2, "{wait:?} after {tried:?}");
            tried += *wait;
        }
        assert!(waits[20..].iter().all(|wait| *wait >= MAX_DELAY / 2));
        assert_ne!(waits[25], waits[26]);
    }
}
