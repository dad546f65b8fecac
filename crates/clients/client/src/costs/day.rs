//! Days of the chain's clock, and how an amount for a span of time is shared among them.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::str::FromStr;
use std::time::UNIX_EPOCH;

use alloy::primitives::U256;
use iono_error::{Error, ErrorKind};
use iono_time::DAY;
use iono_time::format::format_timestamp;
use schemars::JsonSchema;
use serde::Serialize;

const DATE_LENGTH: usize = "2026-01-31".len();

/// A day in UTC. It is written as `2026-01-31`, also in JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, JsonSchema)]
#[schemars(with = "String")]
pub struct Day(u64);

impl Day {
    /// The day of a time.
    pub fn of(unix_seconds: u64) -> Self {
        Self(unix_seconds / DAY)
    }

    /// The day's beginning in unix seconds.
    pub(super) fn start(self) -> u64 {
        self.0 * DAY
    }

    /// The beginning of the next day in unix seconds.
    pub(super) fn end(self) -> u64 {
        self.start() + DAY
    }

    pub(super) fn minus_days(self, days: u32) -> Self {
        Self(self.0.saturating_sub(days.into()))
    }
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&format_timestamp(self.start().saturating_mul(1_000))[..DATE_LENGTH])
    }
}

impl FromStr for Day {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let midnight = humantime::parse_rfc3339(&format!("{text}T00:00:00Z")).ok();
        match midnight.and_then(|time| time.duration_since(UNIX_EPOCH).ok()) {
            Some(time) if text.len() == DATE_LENGTH => Ok(Self::of(time.as_secs())),
            _ => Err(Error::new(ErrorKind::Usage, "a day is written as 2026-01-31")),
        }
    }
}

impl Serialize for Day {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// Shares an amount among the days of some seconds. The shares add up to the amount exactly.
pub(super) fn spread(units: U256, seconds: &Range<u64>) -> BTreeMap<Day, U256> {
    if seconds.is_empty() {
        return BTreeMap::from([(Day::of(seconds.start), units)]);
    }
    let due_by = |time: u64| {
        let passed = time.clamp(seconds.start, seconds.end) - seconds.start;
        units.saturating_mul(U256::from(passed)) / U256::from(seconds.end - seconds.start)
    };
    let days = (Day::of(seconds.start).0..=Day::of(seconds.end - 1).0).map(Day);
    days.map(|day| (day, due_by(day.start() + DAY) - due_by(day.start()))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_are_read_as_they_are_written() {
        for text in ["1970-01-01", "2028-02-29", "9999-12-31"] {
            assert_eq!(text.parse::<Day>().unwrap().to_string(), text);
        }
        for text in ["", "2027-02-29", "2027-1-1", "1969-12-31", "2027-01-01T00:00:00Z", "yesterday", "ääääü"]
        {
            assert!(text.parse::<Day>().is_err(), "{text}");
        }
    }

    #[test]
    fn shares_follow_the_seconds_and_lose_no_unit() {
        for (seconds, expected) in [
            (5..5, vec![100]),
            (0..DAY, vec![100]),
            (DAY - 1..DAY + 3, vec![25, 75]),
            (0..3 * DAY, vec![33, 33, 34]),
        ] {
            let shares: Vec<u64> = spread(U256::from(100), &seconds).values().map(U256::to::<u64>).collect();
            assert_eq!(shares, expected, "{seconds:?}");
        }
    }
}
