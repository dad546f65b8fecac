//! The server of a holder, an indexer or an exit. Anybody can connect with a key of their own, and each handler
//! decides what that key may do.

mod body;
mod caller;
mod vault_span;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use axum::{Extension, Router};
use iono_http::{Connection, ConnectionLimits, Http1, Protocol, Server, WhenFull};
use iono_identity::{Pin, peer_server_config};
use iono_telemetry::Shutdown;
use tokio::net::TcpListener;
use tokio_rustls::rustls::ServerConfig;

pub use self::body::{JsonBody, Record};
pub use self::caller::Caller;
pub use self::vault_span::with_vault_spans;
use crate::peer::Dialer;

/// Largest number of connections of a server. It stays within the usual limit of 1,024 open files.
const MAX_CONNECTIONS: usize = 900;
/// The largest number of connections of one IPv4 address or IPv6 network.
const MAX_CONNECTIONS_PER_CLIENT: usize = 128;
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(30);
/// The time for which a connection waits for its next request.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
const PROTOCOL: Protocol = Protocol::Http1(Http1 { header_timeout: IDLE_TIMEOUT, max_buffer_bytes: None });

/// What the connections of a server mostly carry.
#[derive(Clone, Copy)]
enum Traffic {
    Bulk,
    ShortRequests,
}

/// Starts a server that proves the dialer's key, and accepts connections until the shutdown. Each request has its
/// [`Caller`] as an extension.
pub async fn serve(
    listen: SocketAddr,
    dialer: &Dialer,
    routes: Router,
    shutdown: &Shutdown,
) -> anyhow::Result<()> {
    start(Traffic::Bulk, MAX_CONNECTIONS, listen, dialer, routes, shutdown).await
}

/// Starts a server like [`serve`], for many connections with short requests in a process that may open more files.
pub async fn serve_up_to(
    connections: usize,
    listen: SocketAddr,
    dialer: &Dialer,
    routes: Router,
    shutdown: &Shutdown,
) -> anyhow::Result<()> {
    start(Traffic::ShortRequests, connections, listen, dialer, routes, shutdown).await
}

async fn start(
    traffic: Traffic,
    connections: usize,
    listen: SocketAddr,
    dialer: &Dialer,
    routes: Router,
    shutdown: &Shutdown,
) -> anyhow::Result<()> {
    let listener = TcpListener::bind(listen).await.with_context(|| format!("cannot listen at {listen}"))?;
    let tls = tls_of(dialer)?;
    let limits = ConnectionLimits {
        total: connections,
        when_full: WhenFull::Close,
        per_client: MAX_CONNECTIONS_PER_CLIENT,
        exempts_loopback: false,
    };
    let mut server = Server::new(listener, limits);
    let stop = shutdown.token();
    shutdown.spawn("server", async move {
        let serve = move |connection| serve_connection(connection, traffic, Arc::clone(&tls), routes.clone());
        let accepting = server.serve_with(serve);
        stop.run_until_cancelled(accepting).await;
        // Requests in progress go on while the daemon finishes its other work.
        server.detach();
    });
    Ok(())
}

/// Runs a server like [`serve`], with the caller's own socket and limits. The server and its connections last for as
/// long as the returned future does.
pub fn serve_on(
    mut server: Server,
    dialer: &Dialer,
    routes: Router,
) -> anyhow::Result<impl Future<Output = ()> + Send + use<>> {
    let tls = tls_of(dialer)?;
    let serve = move |connection| {
        serve_connection(connection, Traffic::ShortRequests, Arc::clone(&tls), routes.clone())
    };
    Ok(async move { server.serve_with(serve).await })
}

fn tls_of(dialer: &Dialer) -> anyhow::Result<Arc<ServerConfig>> {
    Ok(Arc::new(peer_server_config(&dialer.identity, vec![b"http/1.1".to_vec()])?))
}

async fn serve_connection(
    connection: Connection,
    traffic: Traffic,
    tls: Arc<ServerConfig>,
    routes: Router,
) -> io::Result<()> {
    let connection = match traffic {
        Traffic::Bulk => connection.accept_bulk_tls(tls, HANDSHAKE_TIMEOUT).await?,
        Traffic::ShortRequests => connection.accept_tls(tls, HANDSHAKE_TIMEOUT).await?,
    };
    let key = connection.client_certificate().and_then(|certificate| Pin::of_certificate(certificate));
    let key = key.ok_or_else(|| io::Error::other("no certificate"))?;
    connection.serve(routes.layer(Extension(Caller(key))), PROTOCOL).await
}
