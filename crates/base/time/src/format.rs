//! Formats durations and times.

use crate::{DAY, HOUR, MINUTE};

/// Formats seconds with the two largest units: `3d 4h`, `5m 20s`.
pub fn format_span(seconds: u64) -> String {
    let units = [("d", DAY), ("h", HOUR), ("m", MINUTE), ("s", 1)];
    let mut left = seconds;
    let mut parts = Vec::new();
    for (name, size) in units {
        let count = left / size;
        if count > 0 {
            parts.push(format!("{count}{name}"));
            left %= size;
        } else if !parts.is_empty() {
            break;
        }
        if parts.len() == 2 {
            break;
        }
    }
    if parts.is_empty() { "0s".to_owned() } else { parts.join(" ") }
}

/// Formats milliseconds since 1970, such as `2026-11-21T03:27:32Z`.
pub fn format_timestamp(at_ms: u64) -> String {
    // A provider can send any number, and RFC 3339 has no year after 9999.
    const LATEST_MS: u64 = 253_402_300_799_000;
    let time = std::time::UNIX_EPOCH + std::time::Duration::from_millis(at_ms.min(LATEST_MS));
    humantime::format_rfc3339_seconds(time).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_time_can_be_printed() {
        assert_eq!(format_timestamp(u64::MAX), "9999-12-31T23:59:59Z");
    }

    #[test]
    fn spans_have_two_units() {
        for (seconds, text) in [
            (0, "0s"),
            (59, "59s"),
            (61, "1m 1s"),
            (3_600, "1h"),
            (3_605, "1h"),
            (90_061, "1d 1h"),
            (86_400, "1d"),
        ] {
            assert_eq!(format_span(seconds), text);
        }
    }

    #[test]
    fn stamps_are_utc() {
        assert_eq!(format_timestamp(1_000), "1970-01-01T00:00:01Z");
    }
}
