//! Time: its units in seconds, the clock, periodic work ([`Periodic`]) and retries ([`Backoff`]).
//!
//! The chain counts time in Unix seconds, so the units here are numbers and not [`Duration`](std::time::Duration)s:
//!
//! ```
//! use iono_time::{DAY, unix_now};
//!
//! let expires_at = unix_now() + 30 * DAY;
//! assert!(expires_at > unix_now());
//! ```

mod backoff;
mod clock;
mod periodic;

pub use backoff::{Backoff, Retries};
pub use clock::{
    CLOCK_OFFSET_VARIABLE, DEVNET_CHAIN_IDS, clock_offset, clock_offset_file, machine_since_unix_epoch,
    machine_unix_now, read_clock_offset, since_unix_epoch, unix_now, use_clock_offset_file,
};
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
