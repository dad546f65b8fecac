//! Units of time, and random durations in whole seconds.

use std::ops::Range;
use std::time::Duration;

use iono_time::{Timestamp, days};
use rand::RngExt as _;
use rand::rngs::StdRng;

pub(crate) const SECOND: Duration = Duration::from_secs(1);
pub(crate) const HOUR: Duration = Duration::from_hours(1);
pub(crate) const DAY: Duration = days(1);

/// The number of whole days since 1970.
pub(crate) fn day_number(time: Timestamp) -> u64 {
    time.as_secs() / DAY.as_secs()
}

pub(crate) fn random_duration(random: &mut StdRng, range: Range<Duration>) -> Duration {
    Duration::from_secs(random.random_range(range.start.as_secs()..range.end.as_secs()))
}
