//! When a keeper begins. It waits a turn for each keeper before it, and longer for as long as another one is at work.

/// Somebody who applies records slowly holds the keepers up for at most this part of an era.
const ERA_PARTS: u64 = 4;

/// How far the latest closed era is applied.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Progress {
    pub(crate) era: u32,
    pub(crate) applied: u64,
    pub(crate) records: u64,
}

/// A keeper's wait for its turn. Times are unix seconds.
#[derive(Debug)]
pub(crate) struct Wait {
    since: u64,
    seen: Progress,
    /// Least seconds to wait, also for the first keeper.
    least: u64,
}

impl Wait {
    pub(crate) fn new(now: u64, seen: Progress) -> Self {
        Self { since: now, seen, least: 0 }
    }

    /// A wait of at least one turn, for a keeper that has seen another one apply the same records first.
    pub(crate) fn giving_way(now: u64, seen: Progress, turn: u64) -> Self {
        Self { least: turn, ..Self::new(now, seen) }
    }

    /// Notes this keeper's own work, which is no reason to wait.
    pub(crate) fn note_own(&mut self, progress: Progress) {
        self.seen = progress;
    }

    /// Notes what others have done: each record earns them some time.
    pub(crate) fn note_others(&mut self, now: u64, progress: Progress, era_seconds: u64) {
        let seen = std::mem::replace(&mut self.seen, progress);
        let applied = progress.applied.saturating_sub(seen.applied);
        let earned = (applied * era_seconds / ERA_PARTS).div_ceil(progress.records.max(1));
        self.since = if progress.era == seen.era { (self.since + earned).min(now) } else { now };
    }

    /// Whether the wait is over for a keeper that leaves `delay` seconds to those before it.
    pub(crate) fn is_over(&self, now: u64, delay: u64) -> bool {
        now.saturating_sub(self.since) >= delay.max(self.least)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TURN: u64 = 300;

    /// When the wait ends, while another keeper has applied so many of 10,000 records at each time.
    fn end(mut wait: Wait, delay: u64, applied: impl Fn(u64) -> u64) -> u64 {
        let is_over = |now: &u64| {
            wait.note_others(*now, Progress { applied: applied(*now), ..start() }, 86_400);
            wait.is_over(*now, delay)
        };
        (0..).find(is_over).unwrap()
    }

    fn start() -> Progress {
        Progress { era: 1, applied: 0, records: 10_000 }
    }

    #[test]
    fn a_keeper_waits_while_another_works_and_takes_over_a_turn_after_it_stops() {
        let until_1200 = |now: u64| now.min(1_200) / 24 * 60;
        assert_eq!(end(Wait::new(0, start()), TURN, until_1200), 1_200 + TURN);
        assert_eq!(end(Wait::new(0, start()), 0, until_1200), 0);
        assert_eq!(end(Wait::giving_way(0, start(), TURN), 0, until_1200), 1_200 + TURN);
    }

    #[test]
    fn single_records_do_not_hold_a_keeper_up() {
        assert!(end(Wait::new(0, start()), TURN, |now| now / 60) < TURN + 30);
    }
}
