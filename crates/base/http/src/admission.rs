//! Decides whether a server takes another connection.

use std::net::IpAddr;
use std::sync::Arc;

use iono_net::{Counts, Permit, client_of};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

#[cfg(test)]
mod tests;

/// How many connections a server keeps open.
#[derive(Debug, Clone, Copy)]
pub struct ConnectionLimits {
    /// The largest number of connections of all clients together.
    pub total: usize,
    /// What happens to a connection beyond `total`.
    pub when_full: WhenFull,
    /// The largest number of connections of one IPv4 address or one IPv6 /64. Further ones are closed.
    pub per_client: usize,
    /// Whether only `total` limits loopback clients. A reverse proxy on the same machine speaks for many clients.
    pub exempts_loopback: bool,
}

impl ConnectionLimits {
    /// Limits that admit every connection.
    pub const NONE: Self = Self {
        total: usize::MAX,
        when_full: WhenFull::Close,
        per_client: usize::MAX,
        exempts_loopback: false,
    };
}

/// What a server does with a new connection when it has as many as it may.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WhenFull {
    /// The server closes the connection at once, so that the client can try another server.
    Close,
    /// The server leaves the connection in the system's queue until another one ends.
    Wait,
}

/// Counts the open connections of a server.
pub(crate) struct Admission {
    limits: ConnectionLimits,
    free_slots: Arc<Semaphore>,
    by_client: Counts<IpAddr>,
}

/// Counts one connection until it is dropped.
pub(crate) struct Admitted {
    _slot: OwnedSemaphorePermit,
    _of_client: Permit<IpAddr>,
}

impl Admission {
    pub(crate) fn new(limits: ConnectionLimits) -> Self {
        let free_slots = Arc::new(Semaphore::new(limits.total.min(Semaphore::MAX_PERMITS)));
        Self { limits, free_slots, by_client: Counts::default() }
    }

    /// Returns when the server should take the next connection from the system's queue.
    pub(crate) async fn ready(&self) {
        if self.limits.when_full == WhenFull::Wait {
            // The slot is given back at once. It stays free for `admit`, since only one loop takes slots.
            drop(self.free_slots.acquire().await);
        }
    }

    /// Counts a connection from `address`, or returns `None` if it exceeds a limit.
    pub(crate) fn admit(&self, address: IpAddr) -> Option<Admitted> {
        let is_exempt = self.limits.exempts_loopback && address.to_canonical().is_loopback();
        let client_limit = if is_exempt { usize::MAX } else { self.limits.per_client };
        let slot = Arc::clone(&self.free_slots).try_acquire_owned().ok()?;
        let of_client = self.by_client.acquire(client_of(address), client_limit)?;
        Some(Admitted { _slot: slot, _of_client: of_client })
    }
}
