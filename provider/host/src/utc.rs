//! Points in time as people write them.

use std::time::{Duration, UNIX_EPOCH};

use iono_time::{HOUR, MINUTE, Timestamp};

/// Writes a time as `2027-01-05T03:20:11Z`.
pub(crate) fn format(time: Timestamp) -> String {
    // The formatter fails beyond the year 9999.
    let time = UNIX_EPOCH + Duration::from_secs(time.as_secs().min(u32::MAX.into()));
    humantime::format_rfc3339_seconds(time).to_string()
}

/// Reads a time such as `2027-01-05 03:20:11`. It is in UTC unless it ends in an offset.
pub(crate) fn parse(text: &str) -> Result<Timestamp, String> {
    let read = || {
        let (local, offset_seconds) = split_offset(text.trim())?;
        let local = humantime::parse_rfc3339_weak(local.trim_end_matches("UTC").trim_end()).ok()?;
        local.duration_since(UNIX_EPOCH).ok()?.as_secs().checked_add_signed(-offset_seconds)
    };
    read()
        .map(Timestamp::from_secs)
        .ok_or_else(|| "write 2027-01-05 03:20:11 for UTC, or 2027-01-05 04:20:11 +0100".to_owned())
}

/// Splits `+0100`, `+01:00` or `+01` off a time, and returns it in seconds.
fn split_offset(text: &str) -> Option<(&str, i64)> {
    // The dashes of the date come before the first colon.
    let clock_at = text.find(':')?;
    let Some(sign_at) = text.rfind(['+', '-']).filter(|at| *at > clock_at) else { return Some((text, 0)) };
    let (local, offset) = text.split_at(sign_at);
    let digits = offset[1..].replace(':', "");
    let (hours, minutes) = digits.split_at_checked(2)?;
    let hours: u8 = hours.parse().ok()?;
    let minutes: u8 = if minutes.is_empty() { 0 } else { minutes.parse().ok()? };
    let seconds = (u64::from(hours) * HOUR + u64::from(minutes) * MINUTE).cast_signed();
    Some((local, if offset.starts_with('-') { -seconds } else { seconds }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_times_of_letters_are_read() {
        for text in [
            "2027-01-15 08:00:00",
            "2027-01-15T08:00:00Z",
            "2027-01-15 08:00:00.123 UTC",
            "2027-01-15 09:00:00 +0100",
            "2027-01-15T13:30:00+05:30",
            "2027-01-15 03:00:00 -05",
        ] {
            assert_eq!(parse(text).map(format).as_deref(), Ok("2027-01-15T08:00:00Z"), "{text}");
        }
        for text in
            ["", "yesterday", "2027-01-15", "2027-01-15 08:00:00 CET", "2027-01-15 08:00:00 +1", "8:0+é"]
        {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
