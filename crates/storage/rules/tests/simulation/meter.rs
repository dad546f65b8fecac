//! Measures what a holder has kept and for how long, without the rules. Two sides could agree on a wrong rent.

use std::time::Duration;

use iono_time::{Timestamp, days};

use crate::time::HOUR;

/// The manual says that a holder bills no absence that is longer.
const BILLED_ABSENCE: Duration = Duration::from_mins(130);
/// The manual says that a holder keeps an expired piece at least this long while it waits for its rent.
const AWAITED_RENT_TIME: Duration = days(60);

/// The sums are in bytes times seconds, since the last check.
#[derive(Debug, Default)]
pub(crate) struct Meter {
    /// What the holder has kept between rounds that it made on time.
    pub(crate) least: u128,
    /// What it has kept while it ran, or was only briefly down.
    pub(crate) most: u128,
    /// The part that was unpaid when its pieces were deleted. Nothing proves it to another indexer.
    pub(crate) deleted_unpaid: u128,
    pub(crate) peak_bytes: u64,
    /// The time up to which a voucher has paid all rent.
    pub(crate) paid_until: Timestamp,
    round_at: Timestamp,
    bytes_after_round: u64,
    awake_at: Timestamp,
}

impl Meter {
    pub(crate) fn starting_at(now: Timestamp, bytes: u64) -> Self {
        Self { paid_until: now, round_at: now, awake_at: now, bytes_after_round: bytes, ..Self::default() }
    }

    /// Notes the beginning of a round, whether or not that reaches the chain.
    pub(crate) fn note_awake(&mut self, bytes: u64, now: Timestamp) {
        // The holder may have run for an hour after its last round.
        let billed = now.saturating_duration_since(self.awake_at).min(HOUR + BILLED_ABSENCE);
        self.most += u128::from(bytes) * u128::from(billed.as_secs());
        self.peak_bytes = self.peak_bytes.max(bytes);
        self.awake_at = now;
    }

    pub(crate) fn note_deletion(&mut self, bytes: u64, now: Timestamp) {
        let unpaid = now.saturating_duration_since(self.paid_until).saturating_sub(AWAITED_RENT_TIME);
        self.deleted_unpaid += u128::from(bytes) * u128::from(unpaid.as_secs());
    }

    pub(crate) fn note_round(&mut self, bytes: u64, now: Timestamp) {
        let elapsed = now.saturating_duration_since(self.round_at);
        if elapsed <= HOUR {
            self.least += u128::from(self.bytes_after_round) * u128::from(elapsed.as_secs());
        }
        self.round_at = now;
        self.bytes_after_round = bytes;
    }
}
