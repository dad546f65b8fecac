//! An entry of the record, and its bytes in a file.

use std::net::{Ipv4Addr, SocketAddrV4};

use iono_primitives::LeaseId;
use iono_time::Timestamp;
use serde::{Deserialize, Serialize};

/// The size of each entry.
pub(super) const ENTRY_BYTES: usize = 26;

/// A connection as the other side sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Flow {
    /// The number of its protocol: 6 for TCP, 17 for UDP.
    pub protocol: u8,
    /// Its source after this machine has translated the container's address. The port is 0 for a protocol without ports.
    pub source: SocketAddrV4,
    /// Where it went.
    pub destination: SocketAddrV4,
}

/// A connection of a lease at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordedConnection {
    /// When the connection was seen.
    pub at: Timestamp,
    /// The lease that opened it.
    pub lease: LeaseId,
    /// Whether it opened at that moment. Otherwise it had opened before.
    pub is_new: bool,
    /// Its addresses and ports.
    pub flow: Flow,
}

impl RecordedConnection {
    pub(super) fn encode(&self, bytes: &mut Vec<u8>) {
        bytes.extend(u32::try_from(self.at.as_secs()).unwrap_or(u32::MAX).to_be_bytes());
        bytes.extend(self.lease.0.to_be_bytes());
        bytes.extend([u8::from(self.is_new), self.flow.protocol]);
        for end in [self.flow.source, self.flow.destination] {
            bytes.extend(end.ip().octets());
            bytes.extend(end.port().to_be_bytes());
        }
    }

    /// Decodes an entry; `None` for fewer bytes than an entry has, which a crash can leave at the end of a file.
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let (at, rest) = bytes.split_first_chunk()?;
        let (lease, rest) = rest.split_first_chunk()?;
        let (&[is_new, protocol], rest) = rest.split_first_chunk()?;
        let (source, rest) = decode_end(rest)?;
        let (destination, _) = decode_end(rest)?;
        Some(Self {
            at: Timestamp::from_secs(u32::from_be_bytes(*at).into()),
            lease: LeaseId(u64::from_be_bytes(*lease)),
            is_new: is_new != 0,
            flow: Flow { protocol, source, destination },
        })
    }
}

fn decode_end(bytes: &[u8]) -> Option<(SocketAddrV4, &[u8])> {
    let (address, rest) = bytes.split_first_chunk()?;
    let (port, rest) = rest.split_first_chunk()?;
    Some((SocketAddrV4::new(Ipv4Addr::from_octets(*address), u16::from_be_bytes(*port)), rest))
}

#[cfg(test)]
impl RecordedConnection {
    pub(super) fn example(at: Timestamp, lease: u64, source_port: u16) -> Self {
        let source = SocketAddrV4::new(Ipv4Addr::new(192, 0, 2, 1), source_port);
        let destination = SocketAddrV4::new(Ipv4Addr::new(203, 0, 113, 7), 22);
        Self { at, lease: LeaseId(lease), is_new: true, flow: Flow { protocol: 6, source, destination } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_format_stays() {
        let entry = RecordedConnection::example(Timestamp::from_secs(1_800_000_000), 42, 40_312);
        let mut bytes = Vec::new();
        entry.encode(&mut bytes);
        assert_eq!(hex::encode(&bytes), "6b49d200000000000000002a0106c00002019d78cb0071070016");
        assert_eq!(RecordedConnection::decode(&bytes), Some(entry));
        assert_eq!(RecordedConnection::decode(&bytes[..ENTRY_BYTES - 1]), None);
    }
}
