//! One connection that a server has admitted.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use futures::future::BoxFuture;
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::server::TlsStream;
use tokio_util::sync::CancellationToken;

use crate::protocol::Protocol;

/// A TCP connection from which nothing was read yet.
pub struct Connection {
    /// The socket, on which `TCP_NODELAY` is set.
    pub stream: TcpStream,
    /// The client's address.
    pub peer: SocketAddr,
    pub(crate) draining: CancellationToken,
}

/// A connection after its TLS handshake.
pub struct TlsConnection {
    stream: TlsStream<TcpStream>,
    draining: CancellationToken,
}

impl Connection {
    /// Answers requests until the client leaves or the server is drained.
    pub fn serve(self, router: Router, protocol: Protocol) -> BoxFuture<'static, io::Result<()>> {
        // A boxed future is compiled in this crate, and not again in each crate that awaits it.
        Box::pin(protocol.serve(Box::new(self.stream), router, self.draining))
    }

    /// Performs the server's part of a TLS handshake.
    ///
    /// # Errors
    /// When the handshake fails, or takes longer than `timeout`.
    pub async fn accept_tls(self, config: Arc<ServerConfig>, timeout: Duration) -> io::Result<TlsConnection> {
        let handshake = TlsAcceptor::from(config).accept(self.stream);
        let stream = tokio::time::timeout(timeout, handshake).await??;
        Ok(TlsConnection { stream, draining: self.draining })
    }
}

impl TlsConnection {
    /// Returns the certificate whose key the client has proven, if it showed one.
    #[must_use]
    pub fn client_certificate(&self) -> Option<&CertificateDer<'static>> {
        let (_, session) = self.stream.get_ref();
        session.peer_certificates()?.first()
    }

    /// Answers requests until the client leaves or the server is drained.
    pub fn serve(self, router: Router, protocol: Protocol) -> BoxFuture<'static, io::Result<()>> {
        Box::pin(protocol.serve(Box::new(self.stream), router, self.draining))
    }
}
