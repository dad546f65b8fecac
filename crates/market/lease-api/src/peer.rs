//! Accepts TLS connections. Their number is limited, the client certificate is checked once per connection, and
//! silent connections are closed.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};
use std::time::Duration;

use axum::Extension;
use axum::middleware::AddExtension;
use axum_server::accept::Accept;
use futures::future::BoxFuture;
use iono_identity::authenticate::Claim;
use iono_identity::{Authenticator, Refusal};
use parking_lot::RwLock;
use rustls_pki_types::CertificateDer;
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Sleep;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tower::Layer as _;

use crate::light::{LightNodes, requested_light_node};

/// How long a connection stays open after a failed handshake, so that the client can read the alert.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum number of bytes read and dropped after a failed handshake.
const MAX_DISCARDED: u64 = 64 * 1024;
/// A forwarded connection without frames has no pings. These probes end it a minute after its client has vanished.
const KEEPALIVE: TcpKeepalive = TcpKeepalive::new()
    .with_time(Duration::from_secs(15))
    .with_interval(Duration::from_secs(15))
    .with_retries(3);

/// The client of a connection. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Peer(Arc<Connection>);

struct Connection {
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
pub(crate) struct Tls(Arc<RwLock<TlsAcceptor>>);

impl Tls {
    pub(crate) fn new(config: rustls::ServerConfig) -> Self {
        Self(Arc::new(RwLock::new(Arc::new(config).into())))
    }

    pub(crate) fn replace(&self, config: rustls::ServerConfig) {
        *self.0.write() = Arc::new(config).into();
    }

    fn acceptor(&self) -> TlsAcceptor {
        self.0.read().clone()
    }
}

/// Does the TLS handshake of new connections, and forwards connections for light nodes.
#[derive(Clone)]
pub(crate) struct Acceptor {
    tls: Tls,
    connections: Arc<Semaphore>,
    handshake_timeout: Duration,
    light_nodes: Option<Arc<dyn LightNodes>>,
}

impl Acceptor {
    pub(crate) fn new(
        tls: Tls,
        connections: usize,
        handshake_timeout: Duration,
        light_nodes: Option<Arc<dyn LightNodes>>,
    ) -> Self {
        Self { tls, connections: Arc::new(Semaphore::new(connections)), handshake_timeout, light_nodes }
    }
}

impl<S: Send + 'static> Accept<TcpStream, S> for Acceptor {
    type Stream = FirstByteTimeout<TlsStream<TcpStream>>;
    type Service = AddExtension<S, Peer>;
    type Future = BoxFuture<'static, io::Result<(Self::Stream, Self::Service)>>;

    fn accept(&self, stream: TcpStream, service: S) -> Self::Future {
        let Self { tls, connections, handshake_timeout, light_nodes } = self.clone();
        Box::pin(async move {
            let permit = connections.try_acquire_owned().map_err(|_| {
                tracing::warn!("connection refused: as many as allowed are open");
                io::Error::other("too many connections")
            })?;
            stream.set_nodelay(true)?;
            SockRef::from(&stream).set_tcp_keepalive(&KEEPALIVE)?;
            let address = stream.peer_addr()?;
            if let Some(light_nodes) = light_nodes
                && let Some(fizz) =
                    tokio::time::timeout(handshake_timeout, requested_light_node(&stream)).await??
            {
                // The tunnel has its own limits for forwarded connections.
                drop(permit);
                light_nodes.carry(fizz, stream, address).await;
                return Err(io::Error::other("carried on to a light node"));
            }
            let stream =
                match tokio::time::timeout(handshake_timeout, tls.acceptor().accept(stream).into_fallible())
                    .await?
                {
                    Ok(stream) => stream,
                    Err((error, stream)) => {
                        tracing::debug!(%address, %error, "TLS handshake failed");
                        wait_for_close(stream).await;
                        return Err(error);
                    }
                };
            let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
            let peer = Peer(Arc::new(Connection {
                address,
                certificate: certificate.map(|certificate| certificate.clone().into_owned()),
                claim: OnceLock::new(),
                _permit: permit,
            }));
            Ok((FirstByteTimeout::new(stream, handshake_timeout), Extension(peer).layer(service)))
        })
    }
}

/// Reads until the client closes, so that it can read the TLS alert. Closing with unread data would reset the
/// connection.
async fn wait_for_close(mut stream: TcpStream) {
    let rest = async {
        stream.shutdown().await?;
        tokio::io::copy(&mut stream.take(MAX_DISCARDED), &mut tokio::io::sink()).await
    };
    let _ = tokio::time::timeout(CLOSE_TIMEOUT, rest).await;
}

/// A stream that fails when its first bytes do not arrive in time. After that, HTTP timeouts apply.
pub(crate) struct FirstByteTimeout<T> {
    stream: T,
    waiting: Option<Pin<Box<Sleep>>>,
}

impl<T> FirstByteTimeout<T> {
    fn new(stream: T, handshake_timeout: Duration) -> Self {
        Self { stream, waiting: Some(Box::pin(tokio::time::sleep(handshake_timeout))) }
    }
}

impl<T: AsyncRead + Unpin> AsyncRead for FirstByteTimeout<T> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = &mut *self;
        let read = Pin::new(&mut this.stream).poll_read(cx, buf);
        if read.is_ready() {
            this.waiting = None;
        } else if let Some(waiting) = &mut this.waiting {
            std::task::ready!(Future::poll(waiting.as_mut(), cx));
            return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
        }
        read
    }
}

impl<T: AsyncWrite + Unpin> AsyncWrite for FirstByteTimeout<T> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_timeout_applies_only_to_the_first_bytes() {
        let (ours, theirs) = tokio::io::duplex(64);
        let mut silent = FirstByteTimeout::new(ours, Duration::from_millis(50));
        let error = silent.read_u8().await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
        drop(theirs);

        let (ours, mut theirs) = tokio::io::duplex(64);
        let mut talking = FirstByteTimeout::new(ours, Duration::from_millis(50));
        theirs.write_u8(1).await.unwrap();
        assert_eq!(talking.read_u8().await.unwrap(), 1);
        let later = async {
            tokio::time::sleep(Duration::from_millis(150)).await;
            theirs.write_u8(2).await
        };
        let (read, _) = tokio::join!(talking.read_u8(), later);
        assert_eq!(read.unwrap(), 2);
    }
}
