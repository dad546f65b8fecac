//! Finds the leases whose recorded connections fit a complaint about abuse, which names a time and perhaps a port or an
//! address. The record consists of segments: files with the entries of at most an hour each.

use std::collections::HashSet;
use std::io::{self, ErrorKind};
use std::net::Ipv4Addr;
use std::path::Path;
use std::time::Duration;

use iono_time::Timestamp;
use serde::{Deserialize, Serialize};

use super::entry::{ENTRY_BYTES, RecordedConnection};
use super::segments::{self, SEGMENT_SPAN};

/// Largest number of connections in a result.
const MAX_FOUND: usize = 20;
/// An entry whose lease was not known at once is written up to this much later.
const MAX_WRITE_DELAY: Duration = Duration::from_mins(1);

/// What a complaint says of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConnectionQuery {
    /// When the connection was seen.
    pub at: Timestamp,
    /// How far an entry may be away from `at`.
    #[serde(rename = "within_seconds", with = "iono_time::seconds")]
    pub within: Duration,
    /// The port that the connection came from.
    pub source_port: Option<u16>,
    /// The address that the connection went to.
    pub destination: Option<Ipv4Addr>,
}

impl ConnectionQuery {
    fn fits(&self, entry: &RecordedConnection) -> bool {
        entry.at.abs_diff(self.at) <= self.within
            && self.source_port.is_none_or(|port| port == entry.flow.source.port())
            && self.destination.is_none_or(|address| address == *entry.flow.destination.ip())
    }

    fn may_fit_segment_from(&self, start: Timestamp) -> bool {
        let earliest = self.at - self.within - SEGMENT_SPAN;
        let latest = self.at + self.within + MAX_WRITE_DELAY;
        (earliest..=latest).contains(&start)
    }
}

/// The result of a search.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Findings {
    /// For each lease that fits, its entry that is nearest to the time. The nearest of all comes first.
    pub connections: Vec<RecordedConnection>,
    /// Where the record begins; `None` if it is empty.
    pub recorded_since: Option<Timestamp>,
    /// The records that could not be searched, each with the reason.
    pub unsearched: Vec<String>,
}

impl Findings {
    /// Adds the findings in another machine's record.
    pub fn merge(&mut self, other: Self, query: &ConnectionQuery) {
        self.connections.extend(other.connections);
        self.keep_nearest(query);
        self.recorded_since = self.recorded_since.into_iter().chain(other.recorded_since).min();
        self.unsearched.extend(other.unsearched);
    }

    fn keep_nearest(&mut self, query: &ConnectionQuery) {
        self.connections.sort_by_key(|entry| (entry.at.abs_diff(query.at), !entry.is_new));
        let mut leases = HashSet::new();
        self.connections.retain(|entry| leases.insert(entry.lease));
        self.connections.truncate(MAX_FOUND);
    }
}

/// Searches the record in a folder. A recorder may write to it meanwhile.
///
/// # Errors
/// When its files cannot be read.
pub fn find(folder: &Path, query: &ConnectionQuery) -> io::Result<Findings> {
    let segments = segments::list(folder)?;
    let mut findings =
        Findings { recorded_since: segments.first().map(|oldest| oldest.start), ..Findings::default() };
    for segment in segments.iter().filter(|segment| query.may_fit_segment_from(segment.start)) {
        let bytes = match std::fs::read(segment.path(folder)) {
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            bytes => bytes?,
        };
        let entries = bytes.chunks(ENTRY_BYTES).filter_map(RecordedConnection::decode);
        findings.connections.extend(entries.filter(|entry| query.fits(entry)));
        findings.keep_nearest(query);
    }
    Ok(findings)
}

#[cfg(test)]
mod tests {
    use iono_time::{DAY, HOUR};

    use super::super::segments::{Retention, Writer};
    use super::*;

    const NOON: u64 = 1_800_000_000;

    #[test]
    fn a_time_and_a_port_lead_to_the_lease_a_day_later() {
        let folder = tempfile::tempdir().unwrap();
        let mut writer = Writer::open(folder.path()).unwrap();
        let retention = Retention { days: 30, max_bytes: 1 << 20 };
        // Times, leases and source ports.
        let noted = [
            (NOON - HOUR + 10, 1, 40_000),
            (NOON, 2, 40_000),
            (NOON + 20, 2, 40_000),
            (NOON + 30, 3, 40_001),
            (NOON + 200, 4, 40_000),
            (NOON + DAY, 5, 40_000),
        ];
        for (at, lease, port) in noted {
            let at = Timestamp::from_secs(at);
            writer.append(&[RecordedConnection::example(at, lease, port)], retention, at).unwrap();
        }
        let leases = |at, source_port, destination: Option<[u8; 4]>| {
            let destination = destination.map(Ipv4Addr::from);
            let at = Timestamp::from_secs(at);
            let query = ConnectionQuery { at, within: Duration::from_mins(5), source_port, destination };
            let findings = find(folder.path(), &query).unwrap();
            assert_eq!(findings.recorded_since, Some(Timestamp::from_secs(NOON - HOUR + 10)));
            findings.connections.iter().map(|entry| entry.lease.0).collect::<Vec<_>>()
        };
        assert_eq!(leases(NOON, Some(40_000), None), [2, 4]);
        assert_eq!(leases(NOON + 190, Some(40_000), None), [4, 2]);
        assert_eq!(leases(NOON, Some(40_001), None), [3]);
        assert_eq!(leases(NOON, None, Some([203, 0, 113, 7])), [2, 3, 4]);
        assert!(leases(NOON, Some(40_000), Some([203, 0, 113, 8])).is_empty());
        assert!(leases(NOON + HOUR, Some(40_000), None).is_empty());
    }
}
