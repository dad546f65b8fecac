//! Accepts TLS connections. Their number is limited, the client certificate is checked once per connection, and
//! silent connections are closed.

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::{Extension, Router};
use iono_http::{Connection, Http1, Http2Limits, Protocol, TlsConnection};
use iono_identity::authenticate::Claim;
use iono_identity::{Authenticator, Refusal};
use parking_lot::RwLock;
use rustls::ServerConfig;
use rustls_pki_types::CertificateDer;
use socket2::{SockRef, TcpKeepalive};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tower::Layer as _;

use crate::Limits;
use crate::light::{LightNodes, requested_light_node};

/// The largest buffer of a connection in HTTP/1.1, which also limits the head of a request.
const HTTP1_BUFFER_BYTES: usize = 64 << 10;
const HTTP2_LIMITS: Http2Limits = Http2Limits {
    max_concurrent_streams: 64,
    max_header_bytes: 64 << 10,
    ping_interval: Duration::from_secs(20),
    ping_timeout: Duration::from_secs(20),
};
/// A forwarded connection without frames has no pings. These probes end it a minute after its client has vanished.
const KEEPALIVE: TcpKeepalive = TcpKeepalive::new()
    .with_time(Duration::from_secs(15))
    .with_interval(Duration::from_secs(15))
    .with_retries(3);

/// The client of a connection. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Peer(Arc<PeerState>);

struct PeerState {
    address: SocketAddr,
    certificate: Option<CertificateDer<'static>>,
    claim: OnceLock<Result<Claim, Refusal>>,
    _permit: OwnedSemaphorePermit,
}

impl Peer {
    pub(crate) fn address(&self) -> SocketAddr {
        self.0.address
    }

    pub(crate) fn certificate(&self) -> Option<&[u8]> {
        self.0.certificate.as_deref()
    }

    /// The result of the expensive checks of the client certificate, which are done once per connection.
    pub(crate) fn claim(&self, authenticator: &Authenticator) -> Result<&Claim, Refusal> {
        self.0.claim.get_or_init(|| authenticator.examine(self.certificate())).as_ref().map_err(Clone::clone)
    }
}

/// The TLS configuration of new connections. It can be replaced while the server runs, when the provider changes
/// its key.
#[derive(Clone)]
pub(crate) struct Tls(Arc<RwLock<Arc<ServerConfig>>>);

impl Tls {
    pub(crate) fn new(config: ServerConfig) -> Self {
        Self(Arc::new(RwLock::new(Arc::new(config))))
    }

    pub(crate) fn replace(&self, config: ServerConfig) {
        *self.0.write() = Arc::new(config);
    }

    fn current(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.0.read())
    }
}

/// Does the TLS handshake of new connections and serves them, or forwards them to light nodes.
pub(crate) struct Acceptor {
    tls: Tls,
    /// Counts connections in place of `iono_http::ConnectionLimits`, which would also count those of light nodes.
    connections: Arc<Semaphore>,
    header_timeout: Duration,
    light_nodes: Option<Arc<dyn LightNodes>>,
    draining: CancellationToken,
}

impl Acceptor {
    pub(crate) fn new(
        tls: Tls,
        limits: &Limits,
        light_nodes: Option<Arc<dyn LightNodes>>,
        draining: CancellationToken,
    ) -> Self {
        let connections = Arc::new(Semaphore::new(limits.connections));
        Self { tls, connections, header_timeout: limits.header_timeout, light_nodes, draining }
    }

    /// Serves one connection to its end. Each request has the connection's [`Peer`] as an extension.
    pub(crate) async fn serve(self: Arc<Self>, connection: Connection, router: Router) -> io::Result<()> {
        // Draining waits only for requests to this server, so it ends handshakes and forwarded connections at once.
        let Some(accepted) = self.draining.run_until_cancelled(self.accept(connection)).await else {
            return Ok(());
        };
        let Some((connection, peer)) = accepted? else { return Ok(()) };
        // `Router::layer` would copy every route for each connection.
        let router = Router::new().fallback_service(Extension(peer).layer(router));
        let http1 = Http1 { header_timeout: self.header_timeout, max_buffer_bytes: Some(HTTP1_BUFFER_BYTES) };
        connection.serve(router, Protocol::Http1Or2(http1, Some(HTTP2_LIMITS))).await
    }

    /// Returns the connection once its first request begins, or `None` after it was forwarded to a light node.
    async fn accept(&self, connection: Connection) -> io::Result<Option<(TlsConnection, Peer)>> {
        let Ok(permit) = Arc::clone(&self.connections).try_acquire_owned() else {
            tracing::warn!("connection refused: as many as allowed are open");
            return Err(io::Error::other("too many connections"));
        };
        SockRef::from(&connection.stream).set_tcp_keepalive(&KEEPALIVE)?;
        let address = connection.peer;
        if let Some(light_nodes) = &self.light_nodes
            && let Some(light_node) =
                timeout(self.header_timeout, requested_light_node(&connection.stream)).await??
        {
            // The tunnel has its own limits for forwarded connections.
            drop(permit);
            light_nodes.carry(light_node, connection.stream, address).await;
            return Ok(None);
        }
        let handshake = connection.accept_tls_or_linger(self.tls.current(), self.header_timeout).await;
        let mut connection =
            handshake.inspect_err(|error| tracing::debug!(%address, %error, "TLS handshake failed"))?;
        connection.wait_for_first_bytes(self.header_timeout).await?;
        let certificate = connection.client_certificate().map(|certificate| certificate.clone().into_owned());
        let peer =
            Peer(Arc::new(PeerState { address, certificate, claim: OnceLock::new(), _permit: permit }));
        Ok(Some((connection, peer)))
    }
}
