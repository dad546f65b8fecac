//! The time of maintenance that a draining provider announces to its tenants. The chain has only the fact that it
//! drains, so the time is kept in the store.

use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Result, ensure};
use iono_database::{Change, SharedStore, StoreError};
use iono_host::values::Seconds;
use iono_lease_api::Notice;
use iono_time::YEAR;

/// The namespace of the times in the store, and their keys.
const NAMESPACE: &str = "notice";
const START_KEY: &str = "maintenance";
const END_KEY: &str = "maintenance_until";

/// The announced times.
pub(crate) async fn load(store: &SharedStore) -> Result<Notice, StoreError> {
    let time = async |key| store.document(NAMESPACE, key).await?.map(|document| document.parse()).transpose();
    Ok(Notice { maintenance_at: time(START_KEY).await?, maintenance_until: time(END_KEY).await? })
}

/// Replaces the announced times. A notice without any withdraws them.
pub(crate) async fn save(store: &SharedStore, notice: Notice) -> Result<(), StoreError> {
    let change = |key, time: Option<u64>| match time {
        Some(time) => Change::put(NAMESPACE, key, &time),
        None => Ok(Change::delete(NAMESPACE, key)),
    };
    store
        .change(&[change(START_KEY, notice.maintenance_at)?, change(END_KEY, notice.maintenance_until)?])
        .await
}

/// The end of maintenance that begins at the unix time `start`, and takes so long.
pub(crate) fn expected_end(start: u64, duration: Seconds) -> Result<u64> {
    let seconds = duration.0.as_secs();
    ensure!((1..=YEAR).contains(&seconds), "--for takes a duration between a second and a year, such as 10m");
    Ok(start + seconds)
}

/// Reads a time in UTC, or a duration from `now`. Returns unix seconds.
pub(crate) fn parse_time(text: &str, now: u64) -> Result<u64> {
    let time = match (humantime::parse_rfc3339(text), text.parse::<Seconds>()) {
        (Ok(time), _) => time.duration_since(UNIX_EPOCH)?.as_secs(),
        (_, Ok(delay)) => now.saturating_add(delay.0.as_secs()),
        _ => anyhow::bail!("`{text}` is no time; write one like 2027-03-01T22:00:00Z, or a duration like 6h"),
    };
    ensure!(time >= now, "`{text}` has passed; times are in UTC, and it is now {}", format_time(now));
    ensure!(time <= now + YEAR, "`{text}` is more than a year ahead; announce a nearer time");
    Ok(time)
}

/// A time that is given in unix seconds, as [`parse_time`] reads it.
pub(crate) fn format_time(time: u64) -> String {
    humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_secs(time)).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2027-01-15T08:00:00Z.
    const NOW: u64 = 1_800_000_000;

    #[test]
    fn a_time_of_maintenance_is_a_date_or_a_duration_within_a_year() {
        assert_eq!(parse_time("2027-01-15T10:00:00Z", NOW).unwrap(), NOW + 7_200);
        assert_eq!(parse_time("2h", NOW).unwrap(), NOW + 7_200);
        for (text, cause) in [
            ("2027-01-15T07:00:00Z", "it is now 2027-01-15T08:00:00Z"),
            ("2027-01-15T10:00:00", "is no time"),
            ("tomorrow", "is no time"),
            ("400d", "more than a year"),
            ("1800007200", "more than a year"),
        ] {
            assert!(parse_time(text, NOW).unwrap_err().to_string().contains(cause), "{text}");
        }
    }
}
