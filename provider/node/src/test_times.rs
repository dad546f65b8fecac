//! Short names for times and durations, which keep the rows of test tables on one line.

use std::time::Duration;

use iono_time::Timestamp;

pub(crate) const fn at(unix_seconds: u64) -> Timestamp {
    Timestamp::from_secs(unix_seconds)
}

pub(crate) const fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}
