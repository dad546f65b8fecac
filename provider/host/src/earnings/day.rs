//! Days in UTC, and how an amount for a span of time is shared among them.

use std::fmt;
use std::ops::Range;
use std::str::FromStr;
use std::time::{Duration, UNIX_EPOCH};

use alloy::primitives::U256;
use iono_time::DAY;
use serde::{Deserialize, Serialize};

const DATE_LENGTH: usize = "2027-01-31".len();

/// A day in UTC, as the number of days since 1970. It is written as `2027-01-31`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Day(pub u64);

impl Day {
    /// The day of a time.
    #[must_use]
    pub fn of(unix_seconds: u64) -> Self {
        Self(unix_seconds / DAY)
    }

    /// The first of so many days that end with this one.
    #[must_use]
    pub fn first_of_last(self, days: u64) -> Self {
        Self((self.0 + 1).saturating_sub(days))
    }
}

impl fmt::Display for Day {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let midnight = humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_secs(self.0 * DAY));
        formatter.write_str(&midnight.to_string()[..DATE_LENGTH])
    }
}

impl FromStr for Day {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let midnight = humantime::parse_rfc3339(&format!("{text}T00:00:00Z")).ok();
        let since_1970 = midnight.and_then(|time| time.duration_since(UNIX_EPOCH).ok());
        let day = since_1970.filter(|_| text.len() == DATE_LENGTH).map(|time| Self::of(time.as_secs()));
        day.ok_or_else(|| "a day is written as 2027-01-31".to_owned())
    }
}

/// Shares an amount among the days of some unix seconds. The shares add up to the amount exactly.
pub(super) fn spread(amount: U256, seconds: Range<u64>) -> Vec<(Day, U256)> {
    let Range { start, end } = seconds;
    if end <= start {
        return vec![(Day::of(end), amount)];
    }
    let due_by = |time: u64| amount * U256::from(time.clamp(start, end) - start) / U256::from(end - start);
    let days = Day::of(start).0..=Day::of(end - 1).0;
    days.map(|day| (Day(day), due_by((day + 1) * DAY) - due_by(day * DAY))).collect()
}
