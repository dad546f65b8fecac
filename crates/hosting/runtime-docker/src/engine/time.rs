//! The engine's times.

use std::time::UNIX_EPOCH;

pub(crate) const NANOS_PER_MILLI: u64 = 1_000_000;

/// The engine's RFC 3339 times in UTC, as nanoseconds since 1970; `None` for earlier ones.
pub(crate) fn parse_time(text: &str) -> Option<u64> {
    let since = humantime::parse_rfc3339(text).ok()?.duration_since(UNIX_EPOCH).ok()?;
    u64::try_from(since.as_nanos()).ok()
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("1970-01-01T00:00:01Z", Some(1_000_000_000))]
    #[case("1970-01-01T00:00:01.000000002Z", Some(1_000_000_002))]
    #[case("2000-03-01T00:00:00.5Z", Some(951_868_800_500_000_000))]
    #[case("2024-02-29T23:59:59.123456789Z", Some(1_709_251_199_123_456_789))]
    #[case("0001-01-01T00:00:00Z", None)]
    #[case("2024-13-01T00:00:00Z", None)]
    #[case("hello", None)]
    fn times_are_read_in_full(#[case] text: &str, #[case] expected: Option<u64>) {
        assert_eq!(parse_time(text), expected);
    }
}
