//! The health of a replica, and how the results of probes change it. There is no I/O here.

use std::time::Duration;

use http::StatusCode;

/// So many probes in a row have to fail, or to pass, before a replica leaves the rotation or returns. A single one
/// can meet a connection that the replica is just closing.
const PROBES_IN_A_ROW: u32 = 2;
/// The pause between two probes. With [`MIN_PROBE_TIMEOUT`], a replica that hangs is found within two seconds.
const PROBE_PAUSE: Duration = Duration::from_millis(500);
/// The pause before the probe that confirms a failure.
const CONFIRMATION_PAUSE: Duration = Duration::from_millis(100);
/// A probe is never late before this. It allows five round trips to a peer that is 250 ms away.
const MIN_PROBE_TIMEOUT: Duration = Duration::from_millis(1_250);
/// With each probe, the remembered time of the slowest one shrinks by 1/170, which halves it in about a minute.
const FORGETTING_DIVISOR: u32 = 170;

/// What the gateway knows about a replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Health {
    /// The replica has not yet passed a probe of this gateway, and gets no requests.
    Starting {
        /// Why the last probe failed.
        reason: Option<String>,
    },
    /// The replica passes its probes, and gets requests.
    Healthy,
    /// The replica answers no probes while it works on a long request, as a server with one worker does. It keeps its
    /// requests, and gets new ones while no replica is healthy.
    Busy,
    /// The replica is out of the rotation, and is tried only while no replica is healthy.
    FailsProbes {
        /// Why the last probe failed.
        reason: String,
    },
    /// The replica passes probes, but fails requests that other replicas serve. It gets a request on trial now and
    /// then.
    FailsRequests {
        /// Why the last request failed.
        reason: String,
    },
}

impl Health {
    /// The values of [`Self::name`].
    pub(crate) const NAMES: [&str; 5] = ["starting", "healthy", "busy", "fails_probes", "fails_requests"];

    /// Whether the replica does its work, so that it needs no replacement.
    #[must_use]
    pub fn is_serving(&self) -> bool {
        matches!(self, Self::Healthy | Self::Busy)
    }

    /// The variant, as metrics and logs call it.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Starting { .. } => "starting",
            Self::Healthy => "healthy",
            Self::Busy => "busy",
            Self::FailsProbes { .. } => "fails_probes",
            Self::FailsRequests { .. } => "fails_requests",
        }
    }
}

/// Whether a status says that the replica could not do its work. 501 and 505 are about the request.
pub(crate) fn is_failure(status: StatusCode) -> bool {
    matches!(status.as_u16(), 500 | 502 | 503 | 504)
}

/// What a probe has shown.
#[derive(Debug, Clone)]
pub(crate) enum ProbeResult {
    Passed,
    /// The replica has answered, and says that it is not ready.
    NotReady(StatusCode),
    /// The probe has ended without an answer.
    Failed(String),
    /// The probe has had no answer in time, and neither has any visitor. It goes on waiting.
    Late,
    /// The probe has no answer, and the replica holds a long request.
    Busy,
    /// The probe has no answer, the replica holds a long request, and its provider does not answer either.
    CutOff,
}

/// A replica's health by its probes alone.
#[derive(Debug)]
pub(crate) struct ProbeRecord {
    health: Health,
    /// The number of the latest results that speak against `health`.
    contrary_results: u32,
    /// Whether the latest probe has got no answer of any kind.
    is_silent: bool,
    /// Whether a long request may explain the replica's silence. A request does not excuse a replica that was failing
    /// before it.
    may_be_busy: bool,
}

impl ProbeRecord {
    pub(crate) fn new() -> Self {
        Self {
            health: Health::Starting { reason: None },
            contrary_results: 0,
            is_silent: true,
            may_be_busy: false,
        }
    }

    pub(crate) fn health(&self) -> &Health {
        &self.health
    }

    /// Whether the replica has stopped answering. One that only says that it is not ready can still finish its
    /// requests.
    pub(crate) fn is_lost(&self) -> bool {
        self.is_silent && matches!(self.health, Health::FailsProbes { .. })
    }

    pub(crate) fn record(&mut self, result: ProbeResult) {
        self.is_silent = !matches!(result, ProbeResult::Passed | ProbeResult::NotReady(_));
        match result {
            ProbeResult::Passed => self.pass(),
            ProbeResult::NotReady(status) => {
                self.fail_if_confirmed(format!("it answers probes with {status}"))
            }
            ProbeResult::Failed(reason) => self.fail_if_confirmed(reason),
            ProbeResult::Late => self.fail("it does not answer probes".to_owned()),
            ProbeResult::Busy if self.may_be_busy => self.set(Health::Busy),
            ProbeResult::Busy => {}
            // It may still be at work when its provider answers again.
            ProbeResult::CutOff => {
                self.set(Health::FailsProbes { reason: "its provider does not answer".to_owned() })
            }
        }
    }

    fn pass(&mut self) {
        self.may_be_busy = true;
        let was_failing = matches!(self.health, Health::FailsProbes { .. });
        if !was_failing || self.count_contrary_result() {
            self.set(Health::Healthy);
        }
    }

    fn fail_if_confirmed(&mut self, reason: String) {
        if !self.health.is_serving() || self.count_contrary_result() {
            self.fail(reason);
        }
    }

    fn fail(&mut self, reason: String) {
        self.may_be_busy = false;
        self.set(match self.health {
            Health::Starting { .. } => Health::Starting { reason: Some(reason) },
            _ => Health::FailsProbes { reason },
        });
    }

    /// Counts a result that speaks against the present health. Returns whether there are now enough to change it.
    fn count_contrary_result(&mut self) -> bool {
        self.contrary_results += 1;
        self.contrary_results >= PROBES_IN_A_ROW
    }

    fn set(&mut self, health: Health) {
        self.health = health;
        self.contrary_results = 0;
    }

    /// The pause before the next probe.
    pub(crate) fn pause(&self) -> Duration {
        let is_in_doubt = self.health == Health::Healthy && self.contrary_results > 0;
        if is_in_doubt { CONFIRMATION_PAUSE } else { PROBE_PAUSE }
    }
}

/// How long a step of a probe may take before it is late. It grows for a replica that is far away or on a loaded
/// machine, so that such a replica does not leave the rotation again and again.
#[derive(Debug, Default)]
pub(crate) struct AdaptiveTimeout {
    slowest_recent: Duration,
}

impl AdaptiveTimeout {
    pub(crate) fn limit(&self) -> Duration {
        MIN_PROBE_TIMEOUT.max(self.slowest_recent * 2)
    }

    /// Records how long a successful step took.
    pub(crate) fn observe(&mut self, took: Duration) {
        self.slowest_recent = took.max(self.slowest_recent);
    }

    /// Lets the memory of a slow step decay. Is called once for each probe, also if that has not needed this step.
    pub(crate) fn forget_a_little(&mut self) {
        self.slowest_recent -= self.slowest_recent / FORGETTING_DIVISOR;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each letter is a result: passed, not ready, failed, busy, cut off or late.
    fn record_after(results: &str) -> ProbeRecord {
        let mut record = ProbeRecord::new();
        for letter in results.chars() {
            record.record(match letter {
                'p' => ProbeResult::Passed,
                'n' => ProbeResult::NotReady(StatusCode::SERVICE_UNAVAILABLE),
                'f' => ProbeResult::Failed("refused".to_owned()),
                'b' => ProbeResult::Busy,
                'c' => ProbeResult::CutOff,
                _ => ProbeResult::Late,
            });
        }
        record
    }

    #[test]
    fn probes_decide_on_health() {
        let cases = [
            ("", "starting"),
            ("fflff", "starting"),
            ("ffp", "healthy"),
            ("pf", "healthy"),
            ("pfpfpf", "healthy"),
            ("pff", "fails_probes"),
            ("pl", "fails_probes"),
            ("plp", "fails_probes"),
            ("plpfp", "fails_probes"),
            ("plpp", "healthy"),
            ("pnn", "fails_probes"),
            ("pb", "busy"),
            ("pbp", "healthy"),
            ("pbf", "busy"),
            ("pbff", "fails_probes"),
            ("pbl", "fails_probes"),
            ("pbc", "fails_probes"),
            ("pbcb", "busy"),
            ("plb", "fails_probes"),
            ("pffb", "fails_probes"),
            ("plpb", "busy"),
        ];
        for (results, expected) in cases {
            assert_eq!(record_after(results).health().name(), expected, "{results}");
        }
    }

    #[test]
    fn requests_are_lost_only_at_a_replica_that_is_silent_without_a_reason() {
        let cases = [
            ("pb", false),
            ("pf", false),
            ("pnn", false),
            ("plp", false),
            ("pl", true),
            ("pbc", true),
            ("pff", true),
        ];
        for (results, expected) in cases {
            assert_eq!(record_after(results).is_lost(), expected, "{results}");
        }
    }

    #[test]
    fn only_a_first_failure_is_checked_at_once() {
        let cases =
            [("f", PROBE_PAUSE), ("p", PROBE_PAUSE), ("pf", CONFIRMATION_PAUSE), ("pff", PROBE_PAUSE)];
        for (results, expected) in cases {
            assert_eq!(record_after(results).pause(), expected, "{results}");
        }
    }

    #[test]
    fn the_timeout_grows_with_a_slow_probe_and_returns_within_minutes() {
        let mut probe_timeout = AdaptiveTimeout::default();
        probe_timeout.observe(Duration::from_millis(250));
        assert!(PROBE_PAUSE + probe_timeout.limit() < Duration::from_secs(2));
        probe_timeout.observe(Duration::from_secs(3));
        probe_timeout.observe(Duration::from_millis(1));
        assert_eq!(probe_timeout.limit(), Duration::from_secs(6));
        let probes_in_five_minutes = 600;
        (0..probes_in_five_minutes).for_each(|_| probe_timeout.forget_a_little());
        assert_eq!(probe_timeout.limit(), MIN_PROBE_TIMEOUT);
    }
}
