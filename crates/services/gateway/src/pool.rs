//! The connections to one replica. Opening one takes several round trips and is rate limited, so all workers and the
//! probes share them, and they stay open for as long as the replica allows.

use std::sync::Arc;
use std::time::Duration;

use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use metrics::counter;
use parking_lot::Mutex;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::replica::Connector;
use crate::upload::OutgoingBody;

/// The timeout for opening a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// A connection that was idle for this long is closed.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// A connection that was idle for less than this is safe for any request. It is shorter than the keep-alive timeouts of
/// common Python and JavaScript servers.
const ALWAYS_SAFE_IDLE_TIME: Duration = Duration::from_millis(1_500);
/// A request needs up to this much longer to reach the replica than the gateway's clock shows.
const ROUND_TRIP_MARGIN: Duration = Duration::from_secs(1);
/// So many idle connections may stay open when none of them suits a request and a new one is opened. The older ones are
/// closed, since a provider limits the number of connections.
const MAX_PASSED_OVER: usize = 16;
/// Longest reason for a failure that is kept. A provider's own words can be part of the reason for a failure.
const MAX_REASON_CHARACTERS: usize = 300;

/// The number of a worker thread. A connection is fastest on the thread that has opened it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct WorkerId(pub(crate) usize);

/// An HTTP/1.1 connection to the replica.
pub(crate) struct Connection {
    pub(crate) sender: SendRequest<OutgoingBody>,
    worker: WorkerId,
}

struct IdleConnection {
    connection: Connection,
    since: Instant,
}

#[derive(Default)]
struct Idle {
    /// The idle connections, with the most recently used one last.
    connections: Vec<IdleConnection>,
    /// The longest time for which the replica was seen to keep an idle connection open.
    longest_kept: Duration,
}

/// Whether a request that cannot be repeated may use a connection. It would fail if the replica closed the connection
/// for being idle while the request is on its way.
fn is_safe(idle_time: Duration, longest_kept: Duration) -> bool {
    idle_time < ALWAYS_SAFE_IDLE_TIME || idle_time + ROUND_TRIP_MARGIN < longest_kept
}

/// The connections to one replica.
pub(crate) struct Pool {
    pub(crate) connector: Arc<dyn Connector>,
    idle: Mutex<Idle>,
    /// Cuts all connections, also those in use.
    closed: CancellationToken,
}

impl Pool {
    pub(crate) fn new(connector: Arc<dyn Connector>, closed: CancellationToken) -> Self {
        Self { connector, idle: Mutex::default(), closed }
    }

    /// The most recently used connection that suits a request, preferably one of this worker.
    pub(crate) fn take_idle(&self, worker: WorkerId, is_repeatable: bool) -> Option<Connection> {
        let mut idle = self.idle.lock();
        let suits = |candidate: &IdleConnection| {
            candidate.connection.sender.is_ready()
                && (is_repeatable || is_safe(candidate.since.elapsed(), idle.longest_kept))
        };
        let is_own = |candidate: &IdleConnection| candidate.connection.worker == worker && suits(candidate);
        let own = idle.connections.iter().rposition(is_own);
        let Some(index) = own.or_else(|| idle.connections.iter().rposition(suits)) else {
            let surplus = idle.connections.len().saturating_sub(MAX_PASSED_OVER);
            idle.connections.drain(..surplus);
            return None;
        };
        Some(idle.connections.remove(index).connection)
    }

    /// Opens a connection, which the calling thread then serves. The error says why that failed.
    pub(crate) async fn open(&self, worker: WorkerId) -> Result<Connection, String> {
        let connecting = tokio::time::timeout(CONNECT_TIMEOUT, self.connector.connect());
        let stream = match self.closed.run_until_cancelled(connecting).await {
            Some(Ok(Ok(stream))) => stream,
            Some(Ok(Err(error))) => {
                let reason: String = error.to_string().chars().take(MAX_REASON_CHARACTERS).collect();
                return Err(format!("it takes no connection: {reason}"));
            }
            Some(Err(_)) => return Err(format!("it took no connection in {} s", CONNECT_TIMEOUT.as_secs())),
            None => return Err("it was removed".to_owned()),
        };
        let (sender, io) = http1::handshake(TokioIo::new(stream)).await.map_err(|error| error.to_string())?;
        counter!("iono_gateway_replica_connections_total").increment(1);
        // Errors of the connection also appear in its responses.
        tokio::spawn(self.closed.clone().run_until_cancelled_owned(io.with_upgrades()));
        Ok(Connection { sender, worker })
    }

    /// Takes back a connection whose response has been read or given up.
    pub(crate) fn give_back(&self, connection: Connection) {
        if !connection.sender.is_closed() {
            let since = Instant::now();
            self.idle.lock().connections.push(IdleConnection { connection, since });
        }
    }

    /// Drops closed and expired connections, and learns from the others how long the replica keeps one.
    pub(crate) fn sweep(&self) {
        let mut idle = self.idle.lock();
        idle.connections
            .retain(|kept| !kept.connection.sender.is_closed() && kept.since.elapsed() < IDLE_TIMEOUT);
        let oldest = idle.connections.iter().find(|kept| kept.connection.sender.is_ready());
        let kept_for = oldest.map(|kept| kept.since.elapsed()).unwrap_or_default();
        idle.longest_kept = kept_for.max(idle.longest_kept);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_is_safe_well_before_the_replica_would_close_it() {
        let cases = [
            (1_400, 0, true),
            (1_600, 0, false),
            (1_600, 2_000, false),
            (3_900, 5_000, true),
            (4_100, 5_000, false),
        ];
        for (idle_millis, kept_millis, expected) in cases {
            let idle_time = Duration::from_millis(idle_millis);
            assert_eq!(is_safe(idle_time, Duration::from_millis(kept_millis)), expected, "{idle_millis}");
        }
    }
}
