//! The first minute of a router that has inherited its listening sockets from the previous process. Clients
//! ("visitors") are queued at these sockets already, while routes and certificates come back one by one, those of light
//! nodes last. So a visitor whose route or certificate is missing waits for it, instead of getting an error.

use std::sync::Arc;
use std::time::Duration;

use iono_tasks::Periodic;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use crate::socket_store::SocketStore;
use crate::table::RoutingTable;

/// How long after a restart the routes and ports of leases are expected to be set again.
const TAKEOVER_TIME: Duration = Duration::from_secs(60);
/// How often a waiting visitor looks again.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How often sockets that are no longer used are closed.
const CLOSE_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Clone)]
pub(crate) struct Takeover {
    end: Instant,
    /// Limits the number of visitors that wait for their route. Visitors of ended leases wait in vain, so they must
    /// leave connections for the others.
    waiting_places: Arc<Semaphore>,
}

impl Takeover {
    /// Begins the takeover of the previous process's sockets. Without inherited sockets, it is over at once.
    pub(crate) fn begin(sockets: &SocketStore, max_connections: usize) -> Self {
        let length = if sockets.has_inherited() { TAKEOVER_TIME } else { Duration::ZERO };
        Self { end: Instant::now() + length, waiting_places: Arc::new(Semaphore::new(max_connections / 2)) }
    }

    fn is_over(&self) -> bool {
        Instant::now() >= self.end
    }

    /// Waits until `is_back` holds or the takeover is over, unless too many wait already.
    pub(crate) async fn wait_until(&self, is_back: impl Fn() -> bool) {
        let Ok(_place) = self.waiting_places.try_acquire() else { return };
        while !self.is_over() && !is_back() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Closes the ports of leases that have ended, before the restart or since. It never returns.
    pub(crate) async fn close_unused(&self, sockets: &SocketStore, table: &RoutingTable) {
        let mut rounds = Periodic::starting_after_pause(CLOSE_INTERVAL);
        while rounds.next().await {
            sockets.close_released();
            if self.is_over() && table.is_loaded() {
                sockets.close_inherited();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn only_half_of_all_connections_wait() {
        let takeover =
            Takeover { end: Instant::now() + TAKEOVER_TIME, ..Takeover::begin(&SocketStore::default(), 2) };
        let mut first = Box::pin(takeover.wait_until(|| false));
        assert!(first.as_mut().now_or_never().is_none());
        assert!(takeover.wait_until(|| false).now_or_never().is_some());
    }
}
