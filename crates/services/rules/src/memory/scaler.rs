//! Autoscaling: sets the target, the number of replicas that should serve, from the number of requests that are in
//! flight or wait.
//!
//! Too few replicas keep visitors waiting, so the target rises within seconds. Each new order costs a match fee and
//! gas, so the target falls only after minutes, and only to the highest need of that time.

use serde::{Deserialize, Serialize};

use crate::settings::Settings;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Scaler {
    pub(crate) target: u32,
    /// Seconds in which the load needed more replicas, less those in which it did not.
    busy_secs: u64,
    /// Whether the load needed more replicas at the last decision.
    was_busy: bool,
    /// Seconds for which the load has needed fewer replicas.
    quiet_secs: u64,
    /// Largest number of replicas that the load has needed during `quiet_secs`.
    quiet_need: u32,
}

impl Scaler {
    /// Adjusts the number of replicas to the load. Only `serving_secs`, the part of `watched_secs` in which visitors
    /// could be served, count towards shrinking. Visitors stay away from a service that does not answer.
    pub(crate) fn update(
        &mut self,
        settings: &Settings,
        requests: u32,
        watched_secs: u64,
        serving_secs: u64,
    ) {
        let within_range = |count: u32| count.max(settings.min_replicas).min(settings.max_replicas);
        let need = within_range(requests.div_ceil(settings.requests_per_replica.max(1)));
        // The first request does not wait for the load to last.
        self.target = within_range(self.target.max(need.min(1)));

        let is_busy = need > self.target;
        // A quiet second takes one busy second back and does not end the count, so a load with short dips still makes
        // the service grow.
        if !is_busy {
            self.busy_secs = self.busy_secs.saturating_sub(watched_secs);
        } else if self.was_busy {
            self.busy_secs += watched_secs;
        }
        self.was_busy = is_busy;
        if is_busy && self.busy_secs >= settings.times.scale_up_secs {
            *self = Self { target: need, ..Self::default() };
        }

        if need >= self.target {
            self.quiet_secs = 0;
            self.quiet_need = 0;
            return;
        }
        self.quiet_secs += serving_secs;
        self.quiet_need = self.quiet_need.max(need);
        if self.quiet_secs >= settings.times.scale_down_secs.max(1) {
            *self = Self { target: within_range(self.quiet_need), ..Self::default() };
        }
    }
}
