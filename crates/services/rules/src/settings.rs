//! What the owner of a service has asked for.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// An update stops containers and starts others, so it gets this many grace times.
const GRACE_TIMES_FOR_UPDATE: u32 = 2;
/// Shortest time that an update in place gets. A short grace time must not fail every update, since stopping a
/// container alone may take ten seconds.
const MIN_UPDATE_TIME: Duration = Duration::from_mins(1);

/// Names one manifest of a service. The rules only compare versions for equality.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Version(pub u64);

/// What the owner of a service has asked for. It may change between two decisions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    /// The version that should run.
    pub wanted: Version,
    /// The version to go back to if the wanted one fails. It equals `wanted` once that is [proven](crate::Trial).
    pub fallback: Option<Version>,
    /// Changes when `iono service up` gives a rejected version another try, or ends a pause.
    pub attempt: u64,
    /// Least number of replicas. With zero, an idle service has no lease.
    pub min_replicas: u32,
    /// Largest number of replicas, apart from the surge. It is at least 1, and at least `min_replicas`.
    pub max_replicas: u32,
    /// Number of additional leases while replicas are replaced. It is at least 1.
    pub surge: u32,
    /// Number of requests in flight that one replica should have. It is at least 1.
    pub requests_per_replica: u32,
    /// Whether the service has persistent volumes. Its one replica is then updated in place where its lease allows that.
    /// Nothing serves while a new version starts, so that gets little time and a single try.
    pub has_volumes: bool,
    /// How long the controller waits for each thing.
    pub times: Times,
}

/// How long the controller waits for each thing. Each is a whole number of seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Times {
    /// Duration of an order, and of an extension.
    #[serde(rename = "lease_secs", with = "iono_time::seconds")]
    pub lease: Duration,
    /// How long a replica may be down before it is replaced.
    #[serde(rename = "grace_secs", with = "iono_time::seconds")]
    pub grace: Duration,
    /// How long a new replica may take from its lease's start to its first answer.
    #[serde(rename = "start_secs", with = "iono_time::seconds")]
    pub start: Duration,
    /// How long a replica may be down before it is closed without a replacement.
    #[serde(rename = "abandon_secs", with = "iono_time::seconds")]
    pub abandon: Duration,
    /// How long the requests in flight get to finish before their replica is closed.
    #[serde(rename = "drain_secs", with = "iono_time::seconds")]
    pub drain: Duration,
    /// How long the load has to be too high before the service grows.
    #[serde(rename = "scale_up_secs", with = "iono_time::seconds")]
    pub scale_up: Duration,
    /// How long the load has to be low before the service shrinks.
    #[serde(rename = "scale_down_secs", with = "iono_time::seconds")]
    pub scale_down: Duration,
}

impl Default for Times {
    fn default() -> Self {
        Self {
            // Half of it is always paid ahead, which outlasts an outage of the chain of up to three hours.
            lease: Duration::from_hours(6),
            grace: Duration::from_secs(30),
            // A replica may have to download a model.
            start: Duration::from_mins(15),
            abandon: Duration::from_mins(5),
            drain: Duration::from_mins(2),
            scale_up: Duration::from_secs(10),
            // Each new order costs a match fee and gas, so a short lull must not end a lease.
            scale_down: Duration::from_mins(10),
        }
    }
}

impl Times {
    /// How long the requests of a service with volumes wait for a new version, before that is given up.
    #[must_use]
    pub fn update(&self) -> Duration {
        self.grace.saturating_mul(GRACE_TIMES_FOR_UPDATE).max(MIN_UPDATE_TIME)
    }
}

impl Settings {
    /// Largest number of orders and leases that the service has at one time.
    #[must_use]
    pub fn max_leases(&self) -> u32 {
        self.max_replicas.saturating_add(self.surge)
    }
}
