//! The value of `--at`: the ways in which people write a time in the past.

use std::str::FromStr;
use std::time::Duration;

use chrono::{DateTime, NaiveDate, NaiveTime, Timelike as _};
use iono_storage::Moment;
use iono_time::DAY;

const EXPECTED: &str = "write a date such as 2026-01-05 or yesterday, a time in UTC such as \"2026-01-05 09:30\", how long \
                        ago such as 1d, or the number of a commit";

/// A past state of a vault, as `--at` names it. The present is not known while arguments are parsed, since a devnet has
/// a clock of its own.
#[derive(Debug, Clone, Copy)]
pub(crate) enum When {
    At(Moment),
    Ago(Duration),
    /// A day in UTC, and the second of that day. Without a second it is the day's end.
    On(Day, Option<u32>),
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Day {
    /// The Unix time at which the day begins.
    From(u64),
    DaysAgo(u64),
}

impl When {
    pub(crate) fn moment(self, unix_now: u64) -> Moment {
        match self {
            Self::At(moment) => moment,
            Self::Ago(span) => Moment::Time(unix_now.saturating_sub(span.as_secs())),
            Self::On(day, Some(second)) => Moment::Time(day.start(unix_now) + u64::from(second)),
            Self::On(day, None) => {
                let start = day.start(unix_now);
                // Today ends now, and a later day stays in the future, where it is refused.
                Moment::Time(unix_now.clamp(start, start + DAY - 1))
            }
        }
    }
}

impl Day {
    fn parse(text: &str) -> Option<Self> {
        match text {
            "today" => Some(Self::DaysAgo(0)),
            "yesterday" => Some(Self::DaysAgo(1)),
            _ => {
                let date = NaiveDate::parse_from_str(&text.replace(['/', '.'], "-"), "%Y-%m-%d").ok()?;
                date.and_time(NaiveTime::MIN).and_utc().timestamp().try_into().ok().map(Self::From)
            }
        }
    }

    fn start(self, unix_now: u64) -> u64 {
        match self {
            Self::From(start) => start,
            Self::DaysAgo(days) => (unix_now / DAY).saturating_sub(days) * DAY,
        }
    }
}

impl FromStr for When {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim();
        if let Ok(number) = text.parse() {
            return Ok(Self::At(Moment::Commit(number)));
        }
        if text.eq_ignore_ascii_case("now") || text.eq_ignore_ascii_case("latest") {
            return Ok(Self::Ago(Duration::ZERO));
        }
        with_offset(text).or_else(|| ago(text)).or_else(|| in_utc(text)).ok_or(EXPECTED)
    }
}

/// Parses a time with its offset from UTC, such as `2026-01-05T09:30+02:00`.
fn with_offset(text: &str) -> Option<When> {
    let spaced = text.replacen(['T', 't'], " ", 1);
    let formats = ["%Y-%m-%d %H:%M:%S%.f %#z", "%Y-%m-%d %H:%M %#z"];
    let time = formats.iter().find_map(|format| DateTime::parse_from_str(&spaced, format).ok())?;
    Some(When::At(Moment::Time(time.timestamp().try_into().ok()?)))
}

fn ago(text: &str) -> Option<When> {
    // The text keeps its case, since `M` is a month and `m` a minute.
    let span = text.strip_suffix("ago").unwrap_or(text);
    humantime::parse_duration(span.trim_end()).ok().map(When::Ago)
}

/// Parses a day in UTC, with or without a time, such as `yesterday` or `2026-01-05 09:30`.
fn in_utc(text: &str) -> Option<When> {
    let text = text.to_ascii_lowercase();
    if let Some(day) = Day::parse(&text) {
        return Some(When::On(day, None));
    }
    let text = text.strip_suffix("utc").unwrap_or(&text).trim_end();
    let (day, time) = text.split_once(' ').or_else(|| text.split_once('t'))?;
    let formats = ["%H:%M:%S%.f", "%H:%M"];
    let time = formats.iter().find_map(|format| NaiveTime::parse_from_str(time.trim_start(), format).ok())?;
    Some(When::On(Day::parse(day)?, Some(time.num_seconds_from_midnight())))
}

#[cfg(test)]
mod tests {
    use iono_time::HOUR;

    use super::*;

    /// This is 2026-01-05T09:30:00Z.
    const HALF_PAST_NINE: u64 = 1_767_605_400;
    const NOW: u64 = HALF_PAST_NINE + DAY;

    fn unix_time(text: &str) -> Option<u64> {
        match text.parse::<When>().ok()?.moment(NOW) {
            Moment::Time(time) => Some(time),
            Moment::Commit(_) => None,
        }
    }

    #[test]
    fn a_time_is_in_utc_unless_it_has_an_offset() {
        for text in [
            "2026-01-05T09:30:00Z",
            "2026-01-05t09:30:00.5z",
            "2026-01-05 09:30:00",
            "2026-01-05T09:30",
            "2026/01/05 9:30 UTC",
            "2026-01-05T10:30:00+01:00",
            "2026-01-05 04:30 -0500",
            "Yesterday 09:30",
            "1d",
            "24 hours ago",
        ] {
            assert_eq!(unix_time(text), Some(HALF_PAST_NINE), "{text}");
        }
    }

    #[test]
    fn a_date_means_the_end_of_that_day() {
        let end_of_day = HALF_PAST_NINE + 14 * HOUR + HOUR / 2 - 1;
        for (text, expected) in
            [("2026-01-05", end_of_day), ("yesterday", end_of_day), ("2026-01-06", NOW), ("now", NOW)]
        {
            assert_eq!(unix_time(text), Some(expected), "{text}");
        }
        assert!(unix_time("2026-01-07").is_some_and(|time| time > NOW));
    }

    #[test]
    fn a_date_whose_order_is_unclear_is_refused() {
        for text in ["05/01/2026", "05.01.26", "2026-13-01", "2026-01-05 25:00", "monday", ""] {
            assert!(text.parse::<When>().is_err(), "{text}");
        }
    }
}
