//! The loop that accepts connections.

use std::io;
use std::time::Duration;

use axum::Router;
use tokio::net::{TcpListener, UnixListener};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::admission::{Admission, ConnectionLimits};
use crate::connection::Connection;
use crate::protocol::Protocol;

#[cfg(test)]
mod tests;

/// Accepts connections within limits, and serves each in a task of its own.
///
/// It accepts for as long as the future of [`Server::serve`] or [`Server::serve_with`] runs. After that, dropping the
/// server ends all connections at once, [`Server::drain`] lets their requests finish, and [`Server::detach`] leaves
/// them open.
pub struct Server<Listener = TcpListener> {
    listener: Listener,
    admission: Admission,
    on_refusal: fn(),
    connections: JoinSet<()>,
    draining: CancellationToken,
}

impl Server {
    /// Prepares a server on a bound socket.
    #[must_use]
    pub fn new(listener: TcpListener, limits: ConnectionLimits) -> Self {
        Self::with_listener(listener, limits)
    }

    /// Calls `count` for each connection that is closed because of a limit.
    #[must_use]
    pub fn on_refusal(mut self, count: fn()) -> Self {
        self.on_refusal = count;
        self
    }

    /// Serves a router without TLS. It never returns.
    pub async fn serve(&mut self, router: Router, protocol: Protocol) {
        self.serve_with(move |connection| connection.serve(router.clone(), protocol)).await;
    }

    /// Runs `serve` for each connection, which counts against the limits until that future ends. This is for servers
    /// that use TLS, set options of the socket, or look at the client first. It never returns.
    pub async fn serve_with<F>(&mut self, mut serve: impl FnMut(Connection) -> F)
    where
        F: Future<Output = io::Result<()>> + Send + 'static,
    {
        loop {
            self.admission.ready().await;
            let (stream, peer) = iono_net::accept(&self.listener).await;
            self.forget_ended_connections();
            let Some(admitted) = self.admission.admit(peer.ip()) else {
                (self.on_refusal)();
                continue;
            };
            // This fails only if the client has left already, which the first read reports too.
            _ = stream.set_nodelay(true);
            let serving = serve(Connection { stream, peer, draining: self.draining.clone() });
            self.connections.spawn(async move {
                log_failure(serving.await);
                drop(admitted);
            });
        }
    }
}

impl Server<UnixListener> {
    /// Prepares a server on a Unix socket. It has no limits, since the socket's permissions decide who connects.
    #[must_use]
    pub fn on_unix_socket(listener: UnixListener) -> Self {
        Self::with_listener(listener, ConnectionLimits::NONE)
    }

    /// Serves a router. It never returns.
    pub async fn serve(&mut self, router: Router, protocol: Protocol) {
        loop {
            // This method of axum tries again after a failure.
            let (stream, _) = axum::serve::Listener::accept(&mut self.listener).await;
            self.forget_ended_connections();
            let serving = protocol.serve(Box::new(stream), router.clone(), self.draining.clone());
            self.connections.spawn(async move { log_failure(serving.await) });
        }
    }
}

impl<Listener> Server<Listener> {
    fn with_listener(listener: Listener, limits: ConnectionLimits) -> Self {
        Self {
            listener,
            admission: Admission::new(limits),
            on_refusal: || {},
            connections: JoinSet::new(),
            draining: CancellationToken::new(),
        }
    }

    /// Closes the socket and the idle connections, and waits for the requests in progress. Returns whether they all
    /// finished within `timeout`. The others are ended.
    pub async fn drain(mut self, timeout: Duration) -> bool {
        drop(self.listener);
        self.draining.cancel();
        let all_ended = async { while self.connections.join_next().await.is_some() {} };
        tokio::time::timeout(timeout, all_ended).await.is_ok()
    }

    /// Closes the socket. Open connections are served until their clients leave or the program ends.
    pub fn detach(mut self) {
        self.connections.detach_all();
    }

    fn forget_ended_connections(&mut self) {
        while self.connections.try_join_next().is_some() {}
    }
}

/// Serves a router without TLS, limits or timeouts, for clients that are trusted. It never returns. When the future is
/// dropped, the socket and the idle connections are closed, and requests in progress finish in the background.
pub async fn serve_unlimited(listener: TcpListener, router: Router) {
    let mut server = DrainOnDrop(Server::new(listener, ConnectionLimits::NONE));
    server.0.serve(router, Protocol::Unlimited).await;
}

/// Lets a server's requests in progress finish after it is dropped.
struct DrainOnDrop(Server);

impl Drop for DrainOnDrop {
    fn drop(&mut self) {
        self.0.draining.cancel();
        self.0.connections.detach_all();
    }
}

fn log_failure(served: io::Result<()>) {
    // The log leaves the address out, since some clients are visitors of a link or users of a VPN.
    if let Err(error) = served {
        tracing::debug!(%error, "a connection failed");
    }
}
