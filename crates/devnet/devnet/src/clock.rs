//! The devnet's clock, which is the machine's plus an offset. The miner, the daemons and `iono` all read the offset from
//! one file, so they move together.

use std::time::Duration;

use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_time::{MINUTE, YEAR};

use crate::folder::Folder;

#[cfg(test)]
mod tests;

/// How far the devnet's clock may be ahead of the machine's. The clock cannot go back, so a mistyped time must not take
/// it past what the contracts can store.
const MAX_OFFSET_YEARS: u64 = 10;
/// Largest expected lead of the chain over the devnet's clock. A chain that is further ahead of the devnet's clock was
/// moved by a request to Anvil.
const MAX_DRIFT: Duration = Duration::from_secs(MINUTE);

pub(crate) fn offset(folder: &Folder) -> Duration {
    iono_time::read_clock_offset(&folder.clock_offset())
}

pub(crate) fn write_offset(folder: &Folder, offset: Duration) -> Result<()> {
    let file = folder.clock_offset();
    let written = iono_files::replace(&file, iono_files::OWNER_ONLY, offset.as_secs().to_string().as_bytes());
    written.or_fail(ErrorKind::Setup, format_args!("cannot write {}", file.display()))
}

/// The Unix time on a clock with this offset.
pub(crate) fn unix_now(offset: Duration) -> u64 {
    iono_time::machine_unix_now() + offset.as_secs()
}

/// The offset after the user has moved the clock by `step`. `chain_lead` is how far the chain's latest block is ahead
/// of the machine's clock. If a request to Anvil has moved the chain beyond the devnet's clock, the step counts from
/// the chain's time.
pub(crate) fn offset_after(step: Duration, offset: Duration, chain_lead: Duration) -> Result<Duration> {
    let start = if chain_lead > offset + MAX_DRIFT { chain_lead } else { offset };
    let new_offset = start.saturating_add(step);
    if new_offset.as_secs() <= MAX_OFFSET_YEARS * YEAR {
        return Ok(new_offset);
    }
    let message = format!("a devnet's clock can be at most {MAX_OFFSET_YEARS} years ahead of the machine's");
    Err(Error::new(ErrorKind::Usage, message)
        .hint("give a shorter time; `iono devnet --fresh` makes a new devnet, which begins in the present"))
}
