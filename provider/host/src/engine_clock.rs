//! The clock by which a container engine dates its events. It is the machine's own, so it is behind the program's clock
//! on a devnet that was advanced.

use iono_time::{Timestamp, machine_unix_now};

const MILLIS_PER_SECOND: u64 = 1_000;

/// The present by the engine's clock.
pub(crate) fn now() -> Timestamp {
    Timestamp::from_secs(machine_unix_now())
}

/// The second in which an event has happened. Engines report milliseconds since 1970.
pub(crate) fn from_millis(unix_millis: u64) -> Timestamp {
    Timestamp::from_secs(unix_millis / MILLIS_PER_SECOND)
}
