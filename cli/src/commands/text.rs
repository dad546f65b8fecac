//! Small pieces of text that several commands print.

use alloy::primitives::B256;
use iono_client::Amount;
use iono_client::time::format_timestamp;

/// Bytes of an id that are enough to name it.
const SHORT_ID_BYTES: usize = 4;

/// Formats a time that is given in unix seconds.
pub(super) fn date(unix_seconds: u64) -> String {
    format_timestamp(unix_seconds.saturating_mul(1_000))
}

/// The end of a sentence about a lease's cost. In a short lease the match fee is most of it.
pub(super) fn of_which_match_fee(match_fee: &Amount) -> String {
    if match_fee.units.is_zero() { String::new() } else { format!(", of which {match_fee} is the match fee") }
}

/// The first digits of an id.
pub(super) fn short_id(id: B256) -> String {
    alloy::hex::encode(&id[..SHORT_ID_BYTES])
}

/// A cell of a table whose value may be missing.
pub(super) fn or_dash(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

/// The text, or "none" if it is empty.
pub(super) fn or_none(text: &str) -> String {
    if text.is_empty() { "none" } else { text }.to_owned()
}
