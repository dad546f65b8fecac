//! Recognises a chain that makes several blocks a second. Timestamps are whole seconds, so two heads cannot show that. And a
//! chain that mines on demand looks the same during a burst of transactions. So this machine's clock gives the suspicion,
//! and the timestamps of the last hundred blocks have to confirm it.

use std::time::{Duration, Instant};

use iono_time::Timestamp;

use crate::BlockScale;

/// Chains with longer block times are ordinary ones, whose blocks are read one by one.
const MAX_FAST_BLOCK_TIME: Duration = Duration::from_millis(600);
/// The shortest time over which new blocks are counted.
const COUNTING_TIME: Duration = Duration::from_secs(2);
/// The least time between two looks at the history, which cost two requests each.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(10);
/// The history is measured in two stretches of this many blocks.
pub(super) const STRETCH_BLOCKS: u32 = 50;
/// Two measurements agree if neither is longer than the other by more than this factor.
const MAX_DISAGREEMENT: f64 = 1.4;
/// After this many slow blocks the chain counts as an ordinary one again. Its fast blocks are long final by then.
const SLOW_BLOCKS_TO_FORGET: u32 = 256;
/// The most slow blocks that one counting period adds. A long period may span an outage and the fast blocks after it,
/// which then seem slow on average.
const MAX_SLOW_BLOCKS_AT_ONCE: u32 = 16;

/// The timestamps of the block two stretches before a head, of the block one stretch before it, and of that head.
pub(super) type History = [Timestamp; 3];

#[derive(Debug)]
pub(super) struct FastChainDetector {
    /// The head with which the present count began, and when it was requested.
    counted_from: Option<(u64, Instant)>,
    /// A short block time that this machine's clock has shown, and that the history has not confirmed.
    suspected: Option<Duration>,
    looked_up_at: Option<Instant>,
    confirmed: Option<Duration>,
    scale: BlockScale,
    /// The blocks that have come slowly since the last fast ones.
    slow_blocks: u32,
}

impl FastChainDetector {
    pub(super) fn new() -> Self {
        Self {
            counted_from: None,
            suspected: None,
            looked_up_at: None,
            confirmed: None,
            scale: BlockScale::ONE,
            slow_blocks: 0,
        }
    }

    /// The time between blocks; `None` unless the chain is fast at present.
    pub(super) fn block_time(&self) -> Option<Duration> {
        self.confirmed
    }

    /// How many blocks count as one standard block of two seconds: the largest value since the chain became fast. It
    /// stays while the chain stalls, since a smaller scale would make recent blocks count as final.
    pub(super) fn scale(&self) -> BlockScale {
        self.scale
    }

    pub(super) fn restore_scale(&mut self, stored: BlockScale) {
        self.scale = self.scale.max(stored);
    }

    /// Records the number of the head that was requested at `now`.
    pub(super) fn record_head(&mut self, number: u64, now: Instant) {
        let (first, since) = *self.counted_from.get_or_insert((number, now));
        let elapsed = now.saturating_duration_since(since);
        if elapsed < COUNTING_TIME {
            return;
        }
        self.counted_from = Some((number, now));
        let new_blocks = u32::try_from(number.saturating_sub(first)).unwrap_or(u32::MAX);
        let observed = elapsed.checked_div(new_blocks).filter(|time| *time <= MAX_FAST_BLOCK_TIME);
        let Some(observed) = observed else { return self.record_slow_blocks(new_blocks) };
        self.slow_blocks = 0;
        let is_known = self.confirmed.is_some_and(|confirmed| agree(confirmed, observed));
        self.suspected = (!is_known).then_some(observed);
    }

    fn record_slow_blocks(&mut self, blocks: u32) {
        self.confirmed = None;
        self.suspected = None;
        self.slow_blocks = self.slow_blocks.saturating_add(blocks.min(MAX_SLOW_BLOCKS_AT_ONCE));
        if self.slow_blocks >= SLOW_BLOCKS_TO_FORGET {
            self.scale = BlockScale::ONE;
        }
    }

    /// Whether the history is to be looked up now, and given to [`FastChainDetector::record_history`].
    pub(super) fn begin_lookup(&mut self, now: Instant) -> bool {
        let has_waited = self.looked_up_at.is_none_or(|at| now >= at + LOOKUP_INTERVAL);
        let is_due = self.suspected.is_some() && has_waited;
        if is_due {
            self.looked_up_at = Some(now);
        }
        is_due
    }

    /// Confirms the suspicion if the history agrees with it.
    pub(super) fn record_history(&mut self, history: History) {
        let Some(suspected) = self.suspected.take() else { return };
        let Some(block_time) = steady_block_time(history) else { return };
        if block_time <= MAX_FAST_BLOCK_TIME && agree(block_time, suspected) {
            self.confirmed = Some(block_time);
            self.scale = self.scale.max(BlockScale::of_fast_chain(block_time));
        }
    }
}

/// The average block time, if both stretches took about as long.
fn steady_block_time([oldest, middle, newest]: History) -> Option<Duration> {
    let earlier = middle.checked_duration_since(oldest)?;
    let later = newest.checked_duration_since(middle)?;
    agree(earlier, later).then(|| earlier.saturating_add(later) / (2 * STRETCH_BLOCKS))
}

fn agree(one: Duration, other: Duration) -> bool {
    let shorter = one.min(other);
    let longer = one.max(other);
    !shorter.is_zero() && longer.div_duration_f64(shorter) <= MAX_DISAGREEMENT
}

#[cfg(test)]
mod tests {
    use super::*;

    const FAST_HISTORY: [u64; 3] = [1_000, 1_010, 1_020];

    /// A daemon that reads the head twice a second.
    struct Observer {
        detector: FastChainDetector,
        start: Instant,
        elapsed_ms: u64,
        head: f64,
        lookups: u32,
    }

    impl Observer {
        fn new() -> Self {
            let detector = FastChainDetector::new();
            Self { detector, start: Instant::now(), elapsed_ms: 0, head: 500.0, lookups: 0 }
        }

        fn watch(&mut self, seconds: u64, blocks_per_second: f64, history: [u64; 3]) {
            for _ in 0..2 * seconds {
                self.elapsed_ms += 500;
                self.head += blocks_per_second / 2.0;
                let now = self.start + Duration::from_millis(self.elapsed_ms);
                self.detector.record_head(self.head as u64, now);
                if self.detector.begin_lookup(now) {
                    self.lookups += 1;
                    self.detector.record_history(history.map(Timestamp::from_secs));
                }
            }
        }
    }

    #[test]
    fn blocks_of_200_ms_are_recognised_within_seconds_and_with_one_lookup() {
        let mut observer = Observer::new();
        observer.watch(3, 5.0, FAST_HISTORY);
        assert_eq!(observer.detector.block_time(), Some(Duration::from_millis(200)));
        observer.watch(600, 5.0, FAST_HISTORY);
        assert_eq!(observer.lookups, 1);
    }

    #[test]
    fn other_chains_are_not_taken_for_fast_ones() {
        let cases = [
            ("a block a second", 1.0, [1_000, 1_050, 1_100]),
            ("a burst after a quiet time", 5.0, [1_000, 1_300, 1_310]),
            ("many blocks that were mined at once", 5.0, [1_000, 1_000, 1_000]),
            ("a sequencer that catches up", 5.0, [1_000, 1_100, 1_200]),
            ("timestamps that run backwards", 5.0, [1_020, 1_010, 1_000]),
        ];
        for (name, blocks_per_second, history) in cases {
            let mut observer = Observer::new();
            observer.watch(60, blocks_per_second, history);
            assert_eq!(observer.detector.block_time(), None, "{name}");
            assert_eq!(observer.detector.scale(), BlockScale::ONE, "{name}");
            assert!(observer.lookups <= 6, "{name}: {} lookups", observer.lookups);
        }
    }

    #[test]
    fn a_chain_that_becomes_fast_is_recognised_once_its_history_shows_it() {
        let mut observer = Observer::new();
        observer.watch(60, 0.5, [1_000, 1_100, 1_200]);
        observer.watch(20, 5.0, [1_100, 1_200, 1_210]);
        assert_eq!(observer.detector.block_time(), None);
        observer.watch(12, 5.0, FAST_HISTORY);
        assert_eq!(observer.detector.scale().blocks(1), 10);
    }

    #[test]
    fn the_scale_outlasts_an_outage_of_the_chain() {
        let mut observer = Observer::new();
        observer.watch(3, 5.0, FAST_HISTORY);
        observer.watch(3_600, 0.0, FAST_HISTORY);
        assert_eq!(observer.detector.block_time(), None);
        assert_eq!(observer.detector.scale().blocks(1), 10);
    }

    #[test]
    fn fast_blocks_after_an_outage_that_nobody_watched_are_not_taken_for_slow_ones() {
        let mut observer = Observer::new();
        observer.watch(3, 5.0, FAST_HISTORY);
        observer.detector.record_head(1_115, observer.start + Duration::from_secs(600));
        assert_eq!(observer.detector.scale().blocks(1), 10);
    }

    #[test]
    fn a_chain_that_becomes_slow_loses_its_scale_once_the_fast_blocks_are_final() {
        let mut observer = Observer::new();
        observer.watch(3, 5.0, FAST_HISTORY);
        observer.watch(2 * 64, 0.5, [1_000, 1_100, 1_200]);
        assert_eq!(observer.detector.scale().blocks(1), 10);
        observer.watch(400, 0.5, [1_000, 1_100, 1_200]);
        assert_eq!(observer.detector.scale(), BlockScale::ONE);
    }
}
