//! Decides how far a stream reads ahead. No I/O.
//!
//! A stream fetches its object in windows, each of which is a run of blocks. Distant holders use the whole bandwidth
//! only if many windows are under way. But the vault pays for each window, also if the stream is then dropped. So a
//! stream reads further ahead only while its consumer takes the windows quickly.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The memory with which all streams of a vault read.
pub(super) const MEMORY_BYTES: usize = 48 << 20;
/// This part of the memory is only for windows that somebody is waiting for.
const RESERVED_BYTES: usize = 16 << 20;
const MIN_WINDOWS: usize = 4;
const MAX_WINDOWS: usize = 12;
/// A stream fetches one more window at once for each that was taken from it within this time.
const HORIZON: Duration = Duration::from_secs(2);

/// How quickly the windows of one stream are taken.
#[derive(Default)]
pub(super) struct Demand {
    /// The times of the latest [`MAX_WINDOWS`].
    taken_at: VecDeque<Instant>,
}

impl Demand {
    pub(super) fn note_taken(&mut self, now: Instant) {
        self.taken_at.push_front(now);
        self.taken_at.truncate(MAX_WINDOWS);
    }

    /// Whether the stream asks for another window, besides those that were not taken yet.
    pub(super) fn wants_another(&self, untaken_windows: usize, free_bytes: usize, now: Instant) -> bool {
        if untaken_windows == 0 {
            return true;
        }
        let taken_lately = self.taken_at.iter().filter(|time| now - **time < HORIZON).count();
        free_bytes > RESERVED_BYTES && untaken_windows < (MIN_WINDOWS + taken_lately).min(MAX_WINDOWS)
    }
}
