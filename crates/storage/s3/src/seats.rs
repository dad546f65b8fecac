//! Keeps strangers from using up the connections of the listener for other machines.
//!
//! Each connection takes one of a fixed number of seats. It counts as a stranger's until it has brought a request that
//! an S3 key allows. When all seats are taken, each new connection closes one connection of a stranger.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Weak};

use tokio_util::sync::CancellationToken;

/// The open connections, the oldest first.
pub(crate) struct Seats {
    count: usize,
    taken: Vec<Weak<Seat>>,
}

/// The place of one connection. It is free again when it is dropped.
pub(crate) struct Seat {
    client: IpAddr,
    has_shown_key: AtomicBool,
    pub(crate) displaced: CancellationToken,
}

impl Seat {
    /// Marks the connection as no longer a stranger's.
    pub(crate) fn keep(&self) {
        self.has_shown_key.store(true, Relaxed);
    }
}

impl Seats {
    pub(crate) fn new(count: usize) -> Self {
        Self { count, taken: Vec::new() }
    }

    pub(crate) fn take(&mut self, address: IpAddr) -> Arc<Seat> {
        self.taken.retain(|seat| seat.upgrade().is_some_and(|seat| !seat.displaced.is_cancelled()));
        if self.taken.len() >= self.count
            && let Some(stranger) = self.first_to_leave()
        {
            stranger.displaced.cancel();
            metrics::counter!("iono_s3_displaced_connections_total").increment(1);
        }
        let client = iono_net::client_of(address);
        let seat = Arc::new(Seat {
            client,
            has_shown_key: AtomicBool::new(false),
            displaced: CancellationToken::new(),
        });
        self.taken.push(Arc::downgrade(&seat));
        seat
    }

    /// The oldest keyless connection of the client that has the most of them. So a flood of connections displaces its
    /// own, and not that of a distant client which is still in its handshake.
    fn first_to_leave(&self) -> Option<Arc<Seat>> {
        let open = self.taken.iter().filter_map(Weak::upgrade);
        let strangers: Vec<_> = open.filter(|seat| !seat.has_shown_key.load(Relaxed)).collect();
        let mut counts: HashMap<IpAddr, usize> = HashMap::new();
        for seat in &strangers {
            *counts.entry(seat.client).or_default() += 1;
        }
        strangers.into_iter().min_by_key(|seat| Reverse(counts[&seat.client]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_displaces_its_own_oldest_connections() {
        let address = |number| IpAddr::from([192, 0, 2, number]);
        let mut seats = Seats::new(4);
        let with_key = seats.take(address(1));
        with_key.keep();
        let slow = seats.take(address(2));
        drop(seats.take(address(3)));
        let flood = [1; 4].map(|number| seats.take(address(number)));
        assert_eq!(flood.map(|seat| seat.displaced.is_cancelled()), [true, true, false, false]);
        assert!(!with_key.displaced.is_cancelled());
        assert!(!slow.displaced.is_cancelled());
    }
}
