//! Measures what a holder has kept and for how long, without the rules. Two sides could agree on a wrong rent.

use iono_time::{DAY, HOUR};

/// The manual says that a holder bills no absence that is longer.
const BILLED_ABSENCE_SECONDS: u64 = 130 * 60;
/// The manual says that a holder keeps an expired piece at least this long while it waits for its rent.
const AWAITED_RENT_SECONDS: u64 = 60 * DAY;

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
    pub(crate) paid_until: u64,
    round_at: u64,
    bytes_after_round: u64,
    awake_at: u64,
}

impl Meter {
    pub(crate) fn starting_at(now: u64, bytes: u64) -> Self {
        Self { paid_until: now, round_at: now, awake_at: now, bytes_after_round: bytes, ..Self::default() }
    }

    /// Notes the beginning of a round, whether or not that reaches the chain.
    pub(crate) fn note_awake(&mut self, bytes: u64, now: u64) {
        // The holder may have run for an hour after its last round.
        let seconds = (now - self.awake_at).min(HOUR + BILLED_ABSENCE_SECONDS);
        self.most += u128::from(bytes) * u128::from(seconds);
        self.peak_bytes = self.peak_bytes.max(bytes);
        self.awake_at = now;
    }

    pub(crate) fn note_deletion(&mut self, bytes: u64, now: u64) {
        let unpaid_seconds = (now - self.paid_until).saturating_sub(AWAITED_RENT_SECONDS);
        self.deleted_unpaid += u128::from(bytes) * u128::from(unpaid_seconds);
    }

    pub(crate) fn note_round(&mut self, bytes: u64, now: u64) {
        if now - self.round_at <= HOUR {
            self.least += u128::from(self.bytes_after_round) * u128::from(now - self.round_at);
        }
        self.round_at = now;
        self.bytes_after_round = bytes;
    }
}
