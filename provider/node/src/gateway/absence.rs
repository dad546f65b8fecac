//! A light node that is out of reach serves nobody, so its gateway pauses its leases (SP-36). This module decides since
//! when the light node counts as absent, and how far that pause reaches back.
//!
//! The gateway keeps storing a note of the time while a light node is connected. If one does not connect after the
//! gateway's start, the last note tells since when its tenants were not served.

use std::time::Duration;

use iono_bindings::LeaseWords;

/// Seconds by which a true note can be older than a lease's start, up to which the chain shows a new lease as settled.
const NOTE_TOLERANCE_SECONDS: u64 = 60;

/// What the gateway has seen of a light node since its own start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Connection {
    Open,
    /// The light node was connected until this unix time.
    LostAt(u64),
    NotSeen,
}

/// What the gateway knows about the light node of one lease. Times are unix seconds by this machine's clock.
#[derive(Debug, Clone, Copy)]
pub(super) struct Evidence {
    pub(super) connection: Connection,
    /// When the gateway started.
    pub(super) started_at: u64,
    /// The last stored note that the light node was connected; 0 for none.
    pub(super) connected_at: u64,
    /// Up to when the lease is settled.
    pub(super) settled_to: u64,
}

/// Since when the light node is out of reach, if it is.
pub(super) fn lost_since(evidence: Evidence) -> Option<u64> {
    let Evidence { connection, started_at, connected_at, settled_to } = evidence;
    // A gateway settles a lease only while its note is fresh. So a note from before the settled time may come from an
    // old backup, and a pause from then on would give back time that was served.
    let is_last_note =
        (1..started_at).contains(&connected_at) && connected_at + NOTE_TOLERANCE_SECONDS >= settled_to;
    match connection {
        Connection::Open => None,
        // A light node that has come back gives back the gateway's outage itself, by its own count.
        Connection::LostAt(time) => Some(time),
        Connection::NotSeen if is_last_note => Some(connected_at),
        Connection::NotSeen => Some(started_at),
    }
}

/// Where the pause for a loss at `lost_at` begins. Times are by the chain's clock.
pub(super) fn pause_start(words: &LeaseWords, lost_at: u64, chain_now: u64, backdating: Duration) -> u64 {
    // Until the lease's end, anybody could close it at the cost of the provider's stake if its pause began too long ago.
    let is_over = chain_now >= words.end;
    let earliest_safe = if is_over { 0 } else { chain_now.saturating_sub(backdating.as_secs()) };
    // The contract would give back the seconds of earlier pauses a second time.
    let earliest_billed = words.settled_to + u64::from(words.unbilled);
    let latest = chain_now.min(words.end).max(words.settled_to);
    lost_at.max(earliest_safe).max(earliest_billed).min(latest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_note_dates_only_an_absence_that_nothing_contradicts() {
        for (case, connection, connected_at, expected) in [
            ("it is back", Connection::Open, 5_000, None),
            ("it stays away after the gateway's outage", Connection::NotSeen, 5_000, Some(5_000)),
            ("that outage began with the lease", Connection::NotSeen, 2_991, Some(2_991)),
            ("it was back for a moment", Connection::LostAt(9_030), 5_000, Some(9_030)),
            ("the note is from an old backup", Connection::NotSeen, 1_000, Some(9_000)),
            ("there is no note", Connection::NotSeen, 0, Some(9_000)),
        ] {
            let evidence = Evidence { connection, started_at: 9_000, connected_at, settled_to: 3_000 };
            assert_eq!(lost_since(evidence), expected, "{case}");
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
            assert_eq!(pause_start(&words, lost_at, 40_000, Duration::from_secs(10_000)), expected, "{case}");
        }
    }
}
