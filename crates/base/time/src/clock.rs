//! The clocks of a program.
//!
//! `iono devnet advance` moves a devnet's chain into the future. The devnet's programs have to go with it, since they
//! compare the chain's times with their own. So they add an offset, which they read from a file, to the machine's clock.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::{Duration, UNIX_EPOCH};

/// The environment variable with the path of a file that holds the clock's offset in seconds.
pub const CLOCK_OFFSET_VARIABLE: &str = "IONO_CLOCK_OFFSET_FILE";

/// The ids of devnets' chains, which alone can be advanced. The chains of tests have higher ids.
pub const DEVNET_CHAIN_IDS: Range<u64> = 900_000_000..1_000_000_000;

static FILE_IN_ENVIRONMENT: OnceLock<Option<PathBuf>> = OnceLock::new();
static CHOSEN_FILE: OnceLock<PathBuf> = OnceLock::new();

/// The present Unix time in seconds. On a devnet it includes the clock's offset.
#[must_use]
pub fn unix_now() -> u64 {
    since_unix_epoch().as_secs()
}

/// The present Unix time with the fraction of a second. On a devnet it includes the clock's offset.
#[must_use]
pub fn since_unix_epoch() -> Duration {
    machine_since_unix_epoch().saturating_add(clock_offset())
}

/// How far this program's clock is ahead of the machine's. It is zero except on a devnet that was advanced.
#[must_use]
pub fn clock_offset() -> Duration {
    clock_offset_file().map(read_clock_offset).unwrap_or_default()
}

/// The present Unix time in seconds without a devnet's offset. Use it to compare with a time from a program that does
/// not know the offset, such as Docker or a browser.
#[must_use]
pub fn machine_unix_now() -> u64 {
    machine_since_unix_epoch().as_secs()
}

/// Makes this process take the clock's offset from a file, as [`CLOCK_OFFSET_VARIABLE`] does. The first call decides.
pub fn use_clock_offset_file(file: PathBuf) {
    CHOSEN_FILE.get_or_init(|| file);
}

/// The offset that a file holds. It is zero if the file is missing, as on a devnet whose clock was never moved.
#[must_use]
pub fn read_clock_offset(file: &Path) -> Duration {
    let text = std::fs::read_to_string(file).unwrap_or_default();
    Duration::from_secs(text.trim().parse().unwrap_or(0))
}

/// The file from which this process takes the clock's offset. A child process gets it in [`CLOCK_OFFSET_VARIABLE`].
#[must_use]
pub fn clock_offset_file() -> Option<&'static Path> {
    let read_variable = || std::env::var_os(CLOCK_OFFSET_VARIABLE).filter(|path| !path.is_empty());
    let in_environment = FILE_IN_ENVIRONMENT.get_or_init(|| read_variable().map(PathBuf::from));
    CHOSEN_FILE.get().or(in_environment.as_ref()).map(PathBuf::as_path)
}

/// The present Unix time with the fraction of a second, without a devnet's offset. It is zero if the machine's clock is
/// set before 1970.
#[must_use]
pub fn machine_since_unix_epoch() -> Duration {
    UNIX_EPOCH.elapsed().unwrap_or_default()
}
