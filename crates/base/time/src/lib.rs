//! Time: points in time ([`Timestamp`]), the clock, and units in seconds.
//!
//! ```
//! use iono_time::{Timestamp, days};
//!
//! let expires_at = Timestamp::now() + days(30);
//! assert!(expires_at.saturating_duration_since(Timestamp::now()) > days(29));
//! ```
//!
//! The contracts and the released interfaces count plain seconds. [`DAY`] and the other numbers are for those.

mod clock;
pub mod format;
pub mod seconds;
mod timestamp;

use std::time::Duration;

pub use clock::{
    CLOCK_OFFSET_VARIABLE, DEVNET_CHAIN_IDS, clock_offset, clock_offset_file, machine_since_unix_epoch,
    machine_unix_now, read_clock_offset, since_unix_epoch, unix_now, use_clock_offset_file,
};
pub use timestamp::Timestamp;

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

/// A duration of whole days. `Duration::from_days` is not stable.
pub const fn days(count: u64) -> Duration {
    Duration::from_secs(count * DAY)
}
