//! How much time has passed between two decisions, and for how much of it the controller was watching.

use iono_time::MINUTE;
use serde::{Deserialize, Serialize};

/// After a longer gap between two decisions, the machine has slept or its clock was set.
const MAX_GAP_SECS: u64 = MINUTE;
/// A few failed reads of the chain do not interrupt what the controller is doing.
const MAX_CHAIN_AWAY_SECS: u64 = 30;

/// The time between two decisions.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Tick {
    /// Seconds that have passed. Pauses end by these.
    pub(crate) passed_secs: u64,
    /// Seconds for which the controller has watched. Only these count against a replica.
    pub(crate) watched_secs: u64,
    /// Whether things may have happened unseen: the controller has started, has slept, or has lost the chain.
    pub(crate) is_interrupted: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Clock {
    decided_at: Option<u64>,
    /// Whether this process has made a decision before. It is false after a restart, however short that was.
    #[serde(skip)]
    is_running: bool,
    #[serde(skip)]
    chain_away_secs: u64,
}

impl Clock {
    pub(crate) fn tick(&mut self, now: u64, has_chain: bool) -> Tick {
        let decided_at = self.decided_at.replace(now).unwrap_or(now);
        let passed_secs = now.saturating_sub(decided_at);
        self.chain_away_secs = if has_chain { 0 } else { self.chain_away_secs.saturating_add(passed_secs) };
        let is_interrupted =
            !self.is_running || passed_secs > MAX_GAP_SECS || self.chain_away_secs > MAX_CHAIN_AWAY_SECS;
        self.is_running = true;
        let watched_secs = if is_interrupted { 0 } else { passed_secs };
        Tick { passed_secs, watched_secs, is_interrupted }
    }
}
