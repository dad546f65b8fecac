//! A guest's clocks. The wall clock stays at the call's time. The monotonic clock starts there, and moves only when
//! the guest reads it or sleeps, since runtimes such as Go's wait for it to move.

use std::sync::Arc;
use std::time::Duration;

use iono_time::Timestamp;
use parking_lot::Mutex;
use wasmtime_wasi::{HostMonotonicClock, HostWallClock};

/// Nanoseconds that each reading adds.
const TICK_NANOS: u64 = 1_000;
/// The latest time that the clock shows, which is in the year 2242. Guests keep nanoseconds in 63 bits.
const LATEST_TIME: Timestamp = Timestamp::from_secs(1 << 33);

#[derive(Clone)]
pub(super) struct Clock {
    wall_nanos: u64,
    monotonic_nanos: Arc<Mutex<u64>>,
}

impl Clock {
    pub(super) fn new(call_time: Timestamp) -> Self {
        let wall_nanos = call_time.min(LATEST_TIME).as_secs() * 1_000_000_000;
        Self { wall_nanos, monotonic_nanos: Arc::new(Mutex::new(wall_nanos)) }
    }

    /// The wall clock in nanoseconds.
    pub(super) fn wall(&self) -> u64 {
        self.wall_nanos
    }

    /// The monotonic clock in nanoseconds, without a tick.
    pub(super) fn peek(&self) -> u64 {
        *self.monotonic_nanos.lock()
    }

    pub(super) fn advance_to(&self, instant: u64) {
        let mut now = self.monotonic_nanos.lock();
        *now = instant.max(*now);
    }
}

impl HostWallClock for Clock {
    fn resolution(&self) -> Duration {
        Duration::from_nanos(TICK_NANOS)
    }

    fn now(&self) -> Duration {
        Duration::from_nanos(self.wall_nanos)
    }
}

impl HostMonotonicClock for Clock {
    fn resolution(&self) -> u64 {
        TICK_NANOS
    }

    fn now(&self) -> u64 {
        let mut now = self.monotonic_nanos.lock();
        *now = now.saturating_add(TICK_NANOS);
        *now
    }
}
