//! The time from which a record's age counts. A machine that has started with an old date must not make data expire.

use iono_time::HOUR;
use iono_vault::Object;

/// The header that has the chain's time of a write. A record gets it only if its writer's clock was more than an hour
/// behind the chain.
const HEADER: &str = "chain-time";

/// The unix time at which a record was written, also if its writer's clock was behind.
#[must_use]
pub fn written_at(object: &Object) -> u64 {
    object.headers.get(HEADER).and_then(|time| time.parse().ok()).unwrap_or(0).max(object.modified)
}

pub(super) fn note_chain_time(object: &mut Object, chain_time: u64) {
    if chain_time.saturating_sub(object.modified) > HOUR {
        object.headers.insert(HEADER.to_owned(), chain_time.to_string());
    }
}
