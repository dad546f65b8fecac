//! For how long and from what size holders bill and keep pieces.

use std::time::Duration;

use iono_time::days;

/// The time for which holders keep a piece that is freed, or that no commit names. A freed one is billed meanwhile.
pub const RETENTION: Duration = days(7);
/// The time for which holders keep an unpaid vault, or a copy that only the indexer has released.
pub const GRACE: Duration = days(30);
/// The fewest bytes for which a piece is billed, since its file takes a block.
pub const MIN_BILLED_BYTES: u32 = 4_096;
