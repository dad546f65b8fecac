//! Time: its units in seconds, this machine's clock, periodic work ([`Periodic`]) and retries ([`Backoff`]).
//!
//! The chain counts time in Unix seconds, so the units here are numbers and not [`Duration`]s:
//!
//! ```
//! use iono_time::{DAY, unix_now};
//!
//! let expires_at = unix_now() + 30 * DAY;
//! assert!(expires_at > unix_now());
//! ```

mod backoff;
mod periodic;

use std::time::{Duration, UNIX_EPOCH};

pub use backoff::{Backoff, Retries};
pub use periodic::Periodic;

/// Seconds in a minute.
pub const MINUTE: u64 = 60;
/// Seconds in an hour.
pub const HOUR: u64 = 60 * MINUTE;
/// Seconds in a day.
pub const DAY: u64 = 24 * HOUR;
/// Seconds in a week.
pub const WEEK: u64 = 7 * DAY;
/// Seconds in a year of 365 days, as the contracts count it.
pub const YEAR: u64 = 365 * DAY;

/// The present Unix time in seconds, by this machine's clock.
#[must_use]
pub fn unix_now() -> u64 {
    since_unix_epoch().as_secs()
}

/// The time since the beginning of 1970 by this machine's clock, or zero if the clock is set before that.
#[must_use]
pub fn since_unix_epoch() -> Duration {
    UNIX_EPOCH.elapsed().unwrap_or_default()
}
