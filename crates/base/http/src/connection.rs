//! One connection that a server has admitted.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use futures::future::BoxFuture;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::server::TlsStream;
use tokio_util::sync::CancellationToken;

use crate::protocol::Protocol;

/// Size of the read buffer of a bulk connection. Without buffers, rustls asks its socket for at most one record of 16
/// KiB, and gives it 64 KiB at a time.
const BULK_READ_BYTES: usize = 128 << 10;
const BULK_WRITE_BYTES: usize = 256 << 10;
/// Size of the read buffer of other connections. A read that is as large as the buffer goes straight to the socket, and
/// Tokio allows no empty buffer.
const UNBUFFERED_READ_BYTES: usize = 1;
/// How long a connection stays open after a failed handshake, so that the client can read the alert.
const LINGER_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum number of bytes that are read and dropped after a failed handshake.
const MAX_DISCARDED_BYTES: u64 = 64 << 10;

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
    stream: TlsStream<BufReader<TcpStream>>,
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
        self.handshake(config, timeout, UNBUFFERED_READ_BYTES).await
    }

    /// Performs the server's part of a TLS handshake. If that fails, the connection stays open for a moment, so that the
    /// client can read the alert with the reason.
    ///
    /// # Errors
    /// When the handshake fails, or takes longer than `timeout`.
    pub async fn accept_tls_or_linger(
        self,
        config: Arc<ServerConfig>,
        timeout: Duration,
    ) -> io::Result<TlsConnection> {
        let socket = BufReader::with_capacity(UNBUFFERED_READ_BYTES, self.stream);
        let handshake = TlsAcceptor::from(config).accept(socket).into_fallible();
        match tokio::time::timeout(timeout, handshake).await? {
            Ok(stream) => Ok(TlsConnection { stream, draining: self.draining }),
            Err((error, socket)) => {
                _ = tokio::time::timeout(LINGER_TIMEOUT, linger(socket.into_inner())).await;
                Err(error)
            }
        }
    }

    /// Performs the server's part of a TLS handshake, for a connection that carries bodies of megabytes. Larger buffers
    /// save most of their system calls, and take up to 384 KiB.
    ///
    /// # Errors
    /// When the handshake fails, or takes longer than `timeout`.
    pub async fn accept_bulk_tls(
        self,
        config: Arc<ServerConfig>,
        timeout: Duration,
    ) -> io::Result<TlsConnection> {
        let mut connection = self.handshake(config, timeout, BULK_READ_BYTES).await?;
        let (_, session) = connection.stream.get_mut();
        session.set_buffer_limit(Some(BULK_WRITE_BYTES));
        Ok(connection)
    }

    async fn handshake(
        self,
        config: Arc<ServerConfig>,
        timeout: Duration,
        read_buffer_bytes: usize,
    ) -> io::Result<TlsConnection> {
        let socket = BufReader::with_capacity(read_buffer_bytes, self.stream);
        let handshake = TlsAcceptor::from(config).accept(socket);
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

    /// Waits until the client has sent something or has left. [`Protocol::Http1Or2`] has no timeout before that, since
    /// the first bytes decide on the version.
    ///
    /// # Errors
    /// When the connection fails, or stays silent for longer than `timeout`.
    pub async fn wait_for_first_bytes(&mut self, timeout: Duration) -> io::Result<()> {
        tokio::time::timeout(timeout, self.stream.fill_buf()).await??;
        Ok(())
    }

    /// Answers requests until the client leaves or the server is drained.
    pub fn serve(self, router: Router, protocol: Protocol) -> BoxFuture<'static, io::Result<()>> {
        Box::pin(protocol.serve(Box::new(self.stream), router, self.draining))
    }
}

/// Reads until the client closes. Closing with unread data would reset the connection, and the client could lose what
/// was sent last.
async fn linger(mut socket: TcpStream) -> io::Result<()> {
    socket.shutdown().await?;
    tokio::io::copy(&mut socket.take(MAX_DISCARDED_BYTES), &mut tokio::io::sink()).await?;
    Ok(())
}
