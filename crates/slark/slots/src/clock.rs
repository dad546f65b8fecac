//! This machine's clock. Slots begin by unix time, so it has to be right within seconds.
//!
//! Tests replace it: if `IONO_CLOCK_FILE` names a file, the time is the unix seconds in that file. As fail-points,
//! this is in every build, so that tests run the released binary.

use std::ffi::OsString;
use std::sync::LazyLock;
use std::time::Duration;

/// The clock may be set while a task waits, so it is read again after this time.
const LONGEST_SLEEP: Duration = Duration::from_secs(30);
/// The longest sleep before a test's clock is read again.
const LONGEST_TEST_SLEEP: Duration = Duration::from_millis(200);

static CLOCK_FILE: LazyLock<Option<OsString>> = LazyLock::new(|| std::env::var_os("IONO_CLOCK_FILE"));

pub(crate) fn since_epoch() -> Duration {
    let Some(file) = &*CLOCK_FILE else {
        return iono_time::since_unix_epoch();
    };
    let seconds = std::fs::read_to_string(file).ok().and_then(|text| text.trim().parse().ok());
    Duration::from_secs(seconds.expect("IONO_CLOCK_FILE names no file with unix seconds; only tests set it"))
}

/// The present time, in unix seconds.
#[must_use]
pub fn now() -> u64 {
    since_epoch().as_secs()
}

/// Waits until a unix time; returns at once when it has passed.
pub async fn sleep_until(time: u64) {
    loop {
        let left = Duration::from_secs(time).saturating_sub(since_epoch());
        if left.is_zero() {
            return;
        }
        sleep(left.min(LONGEST_SLEEP)).await;
    }
}

/// Waits for a part of a slot. It returns early with a test's clock, by which a slot passes in seconds.
pub async fn sleep(duration: Duration) {
    tokio::time::sleep(if CLOCK_FILE.is_some() { duration.min(LONGEST_TEST_SLEEP) } else { duration }).await;
}
