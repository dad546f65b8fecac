//! A light node that is out of reach serves nobody, so its gateway pauses its leases (SP-36). This module decides since
//! when the light node counts as absent, and how far that pause reaches back.
//!
//! The gateway keeps storing a note of the time while a light node is connected. If one does not connect after the
//! gateway's start, the last note tells since when its tenants were not served.

use std::time::Duration;

use iono_bindings::LeaseWords;
use iono_host::market::lease_times::LeaseTimes as _;
use iono_time::Timestamp;

/// How much older than a lease's settled time a note may be and still be trusted. A new lease counts as settled up to
/// its start, and its first note can be a little older than that.
const NOTE_TOLERANCE: Duration = Duration::from_mins(1);

/// What the gateway has seen of a light node since its own start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Connection {
    Open,
    /// The light node was connected until this time.
    LostAt(Timestamp),
    NotSeen,
}

/// What the gateway knows about the light node of one lease. Times are by this machine's clock.
#[derive(Debug, Clone, Copy)]
pub(super) struct Evidence {
    pub(super) connection: Connection,
    /// When the gateway started.
    pub(super) started_at: Timestamp,
    /// The last stored note that the light node was connected.
    pub(super) connected_at: Option<Timestamp>,
    /// Up to when the lease is settled.
    pub(super) settled_to: Timestamp,
}

/// Since when the light node is out of reach, if it is.
pub(super) fn lost_since(evidence: Evidence) -> Option<Timestamp> {
    let Evidence { connection, started_at, connected_at, settled_to } = evidence;
    // A gateway settles a lease only while its note is fresh. So a note from before the settled time may come from an
    // old backup, and a pause from then on would give back time that was served.
    let last_note = connected_at.filter(|note| *note < started_at && *note + NOTE_TOLERANCE >= settled_to);
    match connection {
        Connection::Open => None,
        // A light node that has come back gives back the gateway's outage itself, by its own count.
        Connection::LostAt(time) => Some(time),
        Connection::NotSeen => Some(last_note.unwrap_or(started_at)),
    }
}

/// Where the pause for a loss at `lost_at` begins. Times are by the chain's clock.
pub(super) fn pause_start(
    words: &LeaseWords,
    lost_at: Timestamp,
    chain_now: Timestamp,
    backdating: Duration,
) -> Timestamp {
    // Until the lease's end, anybody could close it at the cost of the provider's stake if its pause began too long ago.
    let is_over = chain_now >= words.end();
    let earliest_safe = if is_over { Timestamp::EPOCH } else { chain_now - backdating };
    // The pause must not reach into time that earlier pauses gave back, or the contract would give it back twice.
    let earliest_billed = words.free_until();
    let latest = chain_now.min(words.end()).max(words.settled_to());
    lost_at.max(earliest_safe).max(earliest_billed).min(latest)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_times::{at, secs};

    #[test]
    fn a_note_dates_only_an_absence_that_nothing_contradicts() {
        for (case, connection, connected_at, expected) in [
            ("it is back", Connection::Open, Some(5_000), None),
            ("it stays away after the gateway's outage", Connection::NotSeen, Some(5_000), Some(5_000)),
            ("that outage began with the lease", Connection::NotSeen, Some(2_991), Some(2_991)),
            ("it was back for a moment", Connection::LostAt(at(9_030)), Some(5_000), Some(9_030)),
            ("the note is from an old backup", Connection::NotSeen, Some(1_000), Some(9_000)),
            ("there is no note", Connection::NotSeen, None, Some(9_000)),
        ] {
            let evidence = Evidence {
                connection,
                started_at: at(9_000),
                connected_at: connected_at.map(at),
                settled_to: at(3_000),
            };
            assert_eq!(lost_since(evidence), expected.map(at), "{case}");
        }
    }

    #[test]
    fn a_pause_costs_no_stake_and_gives_back_no_more_than_was_billed() {
        for (case, lost_at, unbilled, end, expected) in [
            ("a short absence", 39_000, 0, 90_000, 39_000),
            ("a long absence", 2_000, 0, 90_000, 30_000),
            ("most was given back", 2_000, 35_000, 90_000, 36_000),
            ("the lease is over", 2_000, 0, 35_000, 2_000),
            ("a loss after the end", 36_000, 0, 35_000, 35_000),
        ] {
            let words = LeaseWords { settled_to: 1_000, unbilled, end, ..LeaseWords::default() };
            assert_eq!(pause_start(&words, at(lost_at), at(40_000), secs(10_000)), at(expected), "{case}");
        }
    }
}
