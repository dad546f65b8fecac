//! Finds a replica that passes its probes but fails visitors. There is no I/O here.
//!
//! Failures alone prove nothing, since a visitor can send requests that fail everywhere, and can aim them at one replica
//! by keeping the others busy. So only fair comparisons count, of which there are two kinds:
//!
//! - A repeatable request fails here, and the same request is served elsewhere.
//! - A request of any kind goes by the toss of a coin either to the suspect or to a trusted replica.
//!
//! "Here" is the replica under suspicion. A request that is served here, or a compared one that fails elsewhere,
//! refutes all evidence so far. To frame a replica, a visitor would have to guess every toss, and refutations raise the
//! number of tosses.
//!
//! With enough evidence the replica is condemned. It then leaves the rotation, and gets a request on trial now and
//! then.

use std::time::Duration;

use tokio::time::Instant;

/// After so many failures in a row, requests are drawn between this replica and a trusted one.
const FAILURES_UNTIL_SUSPECTED: u32 = 3;
/// So many compared requests have to fail here, and as many to be served elsewhere. A guess of all these tosses
/// succeeds once in 65,536 times.
const MIN_COMPARISONS: u32 = 8;
/// The first pause between two trials of a condemned replica. A trial can cost a visitor a request, so the pause
/// doubles from this to the longest.
const FIRST_TRIAL_PAUSE: Duration = Duration::from_secs(5);
const LONGEST_TRIAL_PAUSE: Duration = Duration::from_secs(300);

/// The result of a request that was compared.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Comparison {
    FailedHere,
    ServedElsewhere,
    FailedElsewhere,
}

/// What visitors' requests say about a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TrustStatus {
    Trusted,
    Suspected,
    Condemned,
    /// The replica is condemned, and the next request shows whether that is still right.
    DueForTrial,
}

#[derive(Debug)]
struct Trials {
    next: Instant,
    pause: Duration,
}

/// The evidence against one replica.
#[derive(Debug, Default)]
pub(crate) struct Evidence {
    failures_in_a_row: u32,
    last_reason: String,
    failed_here: u32,
    served_elsewhere: u32,
    /// How often evidence was refuted in the replica's life.
    refutations: u32,
    /// The schedule of the replica's trials, while it is condemned.
    trials: Option<Trials>,
}

impl Evidence {
    pub(crate) fn verdict(&self, now: Instant) -> TrustStatus {
        match &self.trials {
            Some(trials) if now >= trials.next => TrustStatus::DueForTrial,
            Some(_) => TrustStatus::Condemned,
            None if self.failures_in_a_row >= FAILURES_UNTIL_SUSPECTED => TrustStatus::Suspected,
            None => TrustStatus::Trusted,
        }
    }

    /// Why the last request failed, if the replica is condemned.
    pub(crate) fn condemned_for(&self) -> Option<&str> {
        self.trials.as_ref().map(|_| self.last_reason.as_str())
    }

    /// Clears the evidence, because the replica has served a request or its probes explain its failures.
    pub(crate) fn acquit(&mut self) {
        self.refute();
        self.failures_in_a_row = 0;
        self.trials = None;
    }

    pub(crate) fn record_failure(&mut self, reason: &str) {
        self.failures_in_a_row = self.failures_in_a_row.saturating_add(1);
        reason.clone_into(&mut self.last_reason);
    }

    pub(crate) fn record_comparison(&mut self, comparison: Comparison, now: Instant) {
        if self.trials.is_some() {
            return;
        }
        match comparison {
            Comparison::FailedHere => self.failed_here = self.failed_here.saturating_add(1),
            Comparison::ServedElsewhere => self.served_elsewhere = self.served_elsewhere.saturating_add(1),
            Comparison::FailedElsewhere => self.refute(),
        }
        // Whenever the number of refutations doubles, one more comparison of each kind is needed. That makes a
        // visitor's next try four times less likely to succeed, so all tries together stay unlikely.
        let needed = MIN_COMPARISONS + self.refutations.saturating_add(1).ilog2();
        if self.failed_here >= needed && self.served_elsewhere >= needed {
            self.trials = Some(Trials { next: now + FIRST_TRIAL_PAUSE, pause: FIRST_TRIAL_PAUSE });
        }
    }

    pub(crate) fn begin_trial(&mut self, now: Instant) {
        if let Some(trials) = &mut self.trials {
            trials.pause = LONGEST_TRIAL_PAUSE.min(trials.pause * 2);
            trials.next = now + trials.pause;
        }
    }

    fn refute(&mut self) {
        if self.failed_here > 0 || self.served_elsewhere > 0 {
            self.refutations = self.refutations.saturating_add(1);
        }
        self.failed_here = 0;
        self.served_elsewhere = 0;
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    /// `f` fails and `s` is served without a comparison. `H` fails here, `S` is served and `F` fails elsewhere.
    fn apply(evidence: &mut Evidence, events: &str, now: Instant) {
        for letter in events.chars() {
            match letter {
                'f' => evidence.record_failure("status 500"),
                's' => evidence.acquit(),
                'H' => evidence.record_comparison(Comparison::FailedHere, now),
                'S' => evidence.record_comparison(Comparison::ServedElsewhere, now),
                'F' => evidence.record_comparison(Comparison::FailedElsewhere, now),
                _ => {}
            }
        }
    }

    #[test]
    fn only_fair_comparisons_condemn() {
        let cases = [
            ("ff", TrustStatus::Trusted),
            ("ffsff", TrustStatus::Trusted),
            ("ffffffffffffffffffff", TrustStatus::Suspected),
            ("fff HHHHHHHH HHHHHHHH", TrustStatus::Suspected),
            ("fff SSSSSSSS SSSSSSSS", TrustStatus::Suspected),
            ("fff HHHHHHHH SSSSSSSS", TrustStatus::Condemned),
            ("fff HHHHHHHH F SSSSSSSS", TrustStatus::Suspected),
            ("fff HF HHHHHHHH SSSSSSSS", TrustStatus::Suspected),
            ("fff HF HHHHHHHH SSSSSSSS HS", TrustStatus::Condemned),
            ("fff HHHHHHHH SSSSSSSS s", TrustStatus::Trusted),
        ];
        let now = Instant::now();
        for (events, expected) in cases {
            let mut evidence = Evidence::default();
            apply(&mut evidence, events, now);
            assert_eq!(evidence.verdict(now), expected, "{events}");
        }
    }

    #[test]
    fn trials_become_rarer() {
        let start = Instant::now();
        let mut evidence = Evidence::default();
        apply(&mut evidence, "fff HHHHHHHH SSSSSSSS", start);
        let mut trials = Vec::new();
        for second in 0..1_000 {
            let now = start + Duration::from_secs(second);
            if evidence.verdict(now) == TrustStatus::DueForTrial {
                evidence.begin_trial(now);
                trials.push(second);
            }
        }
        assert_eq!(trials, [5, 15, 35, 75, 155, 315, 615, 915]);
    }

    #[test]
    fn a_million_guesses_do_not_condemn_a_healthy_replica() {
        let mut random = StdRng::seed_from_u64(1);
        let mut evidence = Evidence::default();
        let now = Instant::now();
        for _ in 0..1_000_000 {
            let is_bad_request: bool = random.random();
            let goes_to_suspect: bool = random.random();
            let events = match (is_bad_request, goes_to_suspect) {
                (true, true) => "fH",
                (true, false) => "F",
                (false, true) => "sfff",
                (false, false) => "S",
            };
            apply(&mut evidence, events, now);
            assert_eq!(evidence.condemned_for(), None);
        }
    }
}
