//! A point in time, as the chain counts it.

use std::fmt;
use std::ops::{Add, AddAssign, Sub};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::clock::unix_now;

/// A point in time, in whole seconds since 1970. Blocks, stored records and the clock of a program all use this scale.
///
/// It is stored, sent and displayed as that number. Arithmetic drops fractions of a second. It saturates, since many
/// times come from peers, and a far future must not wrap around into the past.
///
/// Two points in time cannot be added:
///
/// ```compile_fail
/// let sum = iono_time::Timestamp::now() + iono_time::Timestamp::now();
/// ```
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Timestamp(u64);

impl Timestamp {
    /// The start of 1970. The contracts and stored records use it for "not yet" and "never".
    pub const EPOCH: Self = Self(0);
    /// A time that is later than every other.
    pub const MAX: Self = Self(u64::MAX);

    /// The present by this program's clock. On a devnet it includes the clock's offset.
    #[must_use]
    pub fn now() -> Self {
        Self(unix_now())
    }

    /// The time that is this many seconds after the start of 1970.
    #[must_use]
    pub const fn from_secs(unix_seconds: u64) -> Self {
        Self(unix_seconds)
    }

    /// The seconds since the start of 1970.
    #[must_use]
    pub const fn as_secs(self) -> u64 {
        self.0
    }

    /// The time that has passed since `earlier`, or zero if that is in fact later.
    #[must_use]
    pub const fn saturating_duration_since(self, earlier: Self) -> Duration {
        Duration::from_secs(self.0.saturating_sub(earlier.0))
    }

    /// The time that has passed since `earlier`, or `None` if that is in fact later.
    #[must_use]
    pub fn checked_duration_since(self, earlier: Self) -> Option<Duration> {
        self.0.checked_sub(earlier.0).map(Duration::from_secs)
    }

    /// The time between two points, whichever comes first.
    #[must_use]
    pub const fn abs_diff(self, other: Self) -> Duration {
        Duration::from_secs(self.0.abs_diff(other.0))
    }
}

impl Add<Duration> for Timestamp {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        Self(self.0.saturating_add(duration.as_secs()))
    }
}

impl AddAssign<Duration> for Timestamp {
    fn add_assign(&mut self, duration: Duration) {
        *self = *self + duration;
    }
}

impl Sub<Duration> for Timestamp {
    type Output = Self;

    fn sub(self, duration: Duration) -> Self {
        Self(self.0.saturating_sub(duration.as_secs()))
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arithmetic_stops_at_both_ends_of_time() {
        let second = Duration::from_secs(1);
        assert_eq!(Timestamp::MAX + second, Timestamp::MAX);
        assert_eq!(Timestamp::EPOCH - second, Timestamp::EPOCH);
        assert_eq!(Timestamp::EPOCH.saturating_duration_since(Timestamp::MAX), Duration::ZERO);
        assert_eq!(Timestamp::EPOCH.checked_duration_since(Timestamp::MAX), None);
    }

    #[test]
    fn times_and_durations_are_stored_as_plain_seconds() {
        #[derive(Debug, PartialEq, Serialize, Deserialize)]
        struct Record {
            at: Timestamp,
            #[serde(with = "crate::seconds")]
            lasts: Duration,
        }

        let record = Record { at: Timestamp::from_secs(1_700_000_000), lasts: Duration::from_mins(2) };
        let json = r#"{"at":1700000000,"lasts":120}"#;
        assert_eq!(serde_json::to_string(&record).unwrap(), json);
        assert_eq!(serde_json::from_str::<Record>(json).unwrap(), record);
    }
}
