//! A guest's clocks. The wall clock stays at the call's time. The monotonic clock starts there, and moves only when
//! the guest reads it or sleeps, since runtimes such as Go's wait for it to move.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use wasmtime_wasi::{HostMonotonicClock, HostWallClock};

/// Nanoseconds that each reading adds.
const TICK: u64 = 1_000;
/// The latest unix time that the clock shows, which is in the year 2242. Guests keep nanoseconds in 63 bits.
const MAX_SECONDS: u64 = 1 << 33;

#[derive(Clone)]
pub(super) struct Clock {
    wall: u64,
    monotonic: Arc<Mutex<u64>>,
}

impl Clock {
    pub(super) fn new(seconds: u64) -> Self {
        let wall = seconds.min(MAX_SECONDS) * 1_000_000_000;
        Self { wall, monotonic: Arc::new(Mutex::new(wall)) }
    }

    /// The wall clock in nanoseconds.
    pub(super) fn wall(&self) -> u64 {
        self.wall
    }

    /// The monotonic clock in nanoseconds, without a tick.
    pub(super) fn peek(&self) -> u64 {
        *self.monotonic.lock()
    }

    pub(super) fn advance_to(&self, instant: u64) {
        let mut now = self.monotonic.lock();
        *now = instant.max(*now);
    }
}

impl HostWallClock for Clock {
    fn resolution(&self) -> Duration {
        Duration::from_nanos(TICK)
    }

    fn now(&self) -> Duration {
        Duration::from_nanos(self.wall)
    }
}

impl HostMonotonicClock for Clock {
    fn resolution(&self) -> u64 {
        TICK
    }

    fn now(&self) -> u64 {
        let mut now = self.monotonic.lock();
        *now = now.saturating_add(TICK);
        *now
    }
}
