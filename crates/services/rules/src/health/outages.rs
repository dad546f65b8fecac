//! When a service has not served. A watcher looks only now and then, so the controller keeps the times.

use std::time::Duration;

use iono_health::{Finding, Severity};
use iono_time::{DAY, MINUTE};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Vitals, nothing_serves};

/// Shortest outage that is kept, since requests wait through most shorter ones.
const MIN_KEPT_SECS: u64 = MINUTE;
/// An outage is kept for this long after its end.
const KEPT_FOR_SECS: u64 = DAY;
/// Largest number of outages that are kept. Beyond it, the shortest one is dropped.
const MAX_KEPT: usize = 20;

/// A time in which no replica served, by the controller's clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ServiceOutage")]
pub struct Outage {
    /// When the outage began, in unix seconds.
    pub since: u64,
    /// When the outage ended, in unix seconds.
    pub until: u64,
}

/// The present outage of a service, and those of the last day. A controller keeps them for its next run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Outages {
    /// When all was well last. The gateway stops with its controller, so an outage at a start has begun then.
    well_at: Option<u64>,
    has_served: bool,
    present: Option<Present>,
    past: Vec<Outage>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Present {
    since: u64,
    /// Whether it has only been the first start, or the waking of an idle service.
    is_expected: bool,
}

impl Outage {
    /// How long the outage has lasted.
    #[must_use]
    pub fn duration(self) -> Duration {
        Duration::from_secs(self.until.saturating_sub(self.since))
    }

    /// The finding that the service had meanwhile.
    #[must_use]
    pub fn finding(self, service: &str) -> Finding {
        nothing_serves(service, None).with_start(self.since)
    }
}

impl Outages {
    /// The outages of a service of which no controller has kept anything. As far as is known, nothing has served since
    /// it was described.
    #[must_use]
    pub fn of_new_service(described_at: Option<u64>) -> Self {
        Self { well_at: described_at, ..Self::default() }
    }

    /// Takes note of a moment. `now` is in unix seconds.
    pub fn note(&mut self, vitals: &Vitals, now: u64) {
        self.past.retain(|outage| now.saturating_sub(outage.until) < KEPT_FOR_SECS);
        if vitals.is_down() {
            let since = self.well_at.unwrap_or(now).min(now);
            let present = self.present.get_or_insert(Present { since, is_expected: true });
            present.is_expected &= !self.has_served || vitals.is_waking();
            return;
        }
        self.well_at = Some(now);
        self.has_served |= vitals.serving > 0;
        if let Some(Present { since, is_expected: false }) = self.present.take() {
            self.keep(Outage { since, until: now });
        }
    }

    /// The finding about the present outage. A start that was to be expected is no alarm within its timeout.
    #[must_use]
    pub fn finding(
        &self,
        service: &str,
        cause: Option<&str>,
        start_timeout: Duration,
        now: u64,
    ) -> Option<Finding> {
        let Present { since, is_expected } = self.present?;
        let finding = nothing_serves(service, cause).with_start(since);
        let is_starting = is_expected && now.saturating_sub(since) < start_timeout.as_secs();
        Some(if is_starting { finding.with_severity(Severity::Info) } else { finding })
    }

    /// The outages that have ended within a day, oldest first.
    #[must_use]
    pub fn past(&self) -> &[Outage] {
        &self.past
    }

    fn keep(&mut self, outage: Outage) {
        if outage.duration().as_secs() < MIN_KEPT_SECS {
            return;
        }
        // The new one stays whatever its length, since no watcher has seen it yet.
        let shortest = self.past.iter().copied().min_by_key(|earlier| earlier.duration());
        if self.past.len() >= MAX_KEPT {
            self.past.retain(|earlier| Some(*earlier) != shortest);
        }
        self.past.push(outage);
    }
}
