//! Decides how long a daemon that follows the slots can do without the new blocks of a fast chain. Within a slot it acts
//! by its own clock and on logs. It needs other blocks only from the start of a slot until it has that slot's seed.

use std::time::{Duration, Instant};

use iono_challenge::Slots;

use crate::clock::since_epoch;

/// A daemon that lacks a seed rests for the time that it has waited so far, divided by this number. So it gets a
/// punctual seed at once, and spends few requests on one that nobody submits.
const WAIT_DIVISOR: u32 = 10;

/// Times the rests of one daemon.
#[derive(Debug)]
pub struct RestTimer {
    slots: Slots,
    started: Instant,
}

impl RestTimer {
    /// The timer of a daemon that starts now.
    #[must_use]
    pub fn new(slots: Slots) -> Self {
        Self { slots, started: Instant::now() }
    }

    /// The time for which the daemon needs no block without a log. `lacks_seed` is called with the present slot.
    pub fn idle_time(&self, lacks_seed: impl FnOnce(u64) -> bool) -> Duration {
        let now = since_epoch();
        let slot = self.slots.at(now.as_secs());
        let progress = Progress {
            slot_length: Duration::from_secs(self.slots.length()),
            slot_age: now - Duration::from_secs(self.slots.start(slot)),
            uptime: self.started.elapsed(),
            lacks_seed: lacks_seed(slot),
        };
        progress.idle_time()
    }
}

/// How far a daemon is in the present slot.
struct Progress {
    slot_length: Duration,
    slot_age: Duration,
    uptime: Duration,
    lacks_seed: bool,
}

impl Progress {
    fn idle_time(&self) -> Duration {
        let until_next_slot = self.slot_length.saturating_sub(self.slot_age);
        if !self.lacks_seed {
            return until_next_slot;
        }
        let waited = self.slot_age.min(self.uptime);
        until_next_slot.min(waited / WAIT_DIVISOR)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_daemon_rests_until_the_next_slot_unless_it_waits_for_a_seed() {
        const DAY: u64 = 86_400;
        // The slot's age, the daemon's uptime and its rest are seconds.
        let cases = [
            ("the slot has begun", 2, DAY, false, 3_598),
            ("the next slot is near", 3_599, DAY, false, 1),
            ("the slot starts", 0, DAY, true, 0),
            ("the daemon starts within a slot", 1_800, 0, true, 0),
            ("the seed is late", 100, DAY, true, 10),
            ("the seed never comes", 3_590, DAY, true, 10),
        ];
        for (name, slot_age, uptime, lacks_seed, rest) in cases {
            let progress = Progress {
                slot_length: Duration::from_secs(3_600),
                slot_age: Duration::from_secs(slot_age),
                uptime: Duration::from_secs(uptime),
                lacks_seed,
            };
            assert_eq!(progress.idle_time(), Duration::from_secs(rest), "{name}");
        }
    }
}
