//! How much time has passed between two decisions, and for how much of it the controller was watching.

use std::time::Duration;

use iono_time::Timestamp;
use serde::{Deserialize, Serialize};

/// After a longer gap between two decisions, the machine has slept or its clock was set.
const MAX_GAP: Duration = Duration::from_mins(1);
/// A few failed reads of the chain do not interrupt what the controller is doing.
const MAX_CHAIN_AWAY: Duration = Duration::from_secs(30);

/// The time between two decisions.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Tick {
    /// Time that has passed. Pauses end by it.
    pub(crate) passed: Duration,
    /// Time for which the controller has watched. Only this counts against a replica.
    pub(crate) watched: Duration,
    /// Whether things may have happened unseen: the controller has started, has slept, or has lost the chain.
    pub(crate) is_interrupted: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Clock {
    decided_at: Option<Timestamp>,
    /// Whether this process has made a decision before. It is false after a restart, however short that was.
    #[serde(skip)]
    is_running: bool,
    /// The uptime at the last decision.
    #[serde(skip)]
    uptime: Duration,
    #[serde(skip)]
    chain_away_for: Duration,
}

impl Clock {
    pub(crate) fn tick(&mut self, now: Timestamp, uptime: Duration, has_chain: bool) -> Tick {
        let decided_at = self.decided_at.replace(now).unwrap_or(now);
        let passed = now.saturating_duration_since(decided_at);
        // The watched time comes from the uptime. Otherwise a clock that is set ahead by less than `MAX_GAP` would cut a
        // drain short.
        let run_for = uptime.saturating_sub(self.uptime);
        self.uptime = uptime;
        self.chain_away_for =
            if has_chain { Duration::ZERO } else { self.chain_away_for.saturating_add(passed) };
        let has_gap = passed > MAX_GAP || run_for > MAX_GAP;
        let is_interrupted = !self.is_running || has_gap || self.chain_away_for > MAX_CHAIN_AWAY;
        self.is_running = true;
        let watched = if is_interrupted { Duration::ZERO } else { run_for };
        Tick { passed, watched, is_interrupted }
    }
}
