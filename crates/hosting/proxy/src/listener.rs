//! Accepts HTTP and HTTPS connections, with limits on their number, the size of a request's head, and time.
//!
//! The provider's router and a service's gateway both use this, each with its own [`Handler`] of requests. A connection
//! needs one of the `permits`, or is closed at once. It then moves to one of the `workers`, does its TLS handshake
//! there, and passes its requests to the handler. At a shutdown `draining` is cancelled: no connection is accepted any
//! more, and each open one is closed gracefully after [`LINGER`].

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use http::header::{CONNECTION, HeaderValue};
use http::{Request, Response, Version};
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use metrics::{counter, gauge};
use rustls::ServerConfig;
use rustls::server::Acceptor;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;
use tokio_rustls::LazyConfigAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::handler::{Handler, HeadLimits, Peer};
use crate::sockets;
use crate::workers::Workers;

/// How long a proxy that shuts down waits for what may be on its way: the next request of an open connection, or
/// the answer to a datagram.
pub const LINGER: Duration = Duration::from_secs(1);

/// Accepts connections until `draining` is cancelled, with TLS if `tls` is given.
///
/// Do not call this from an `async fn`, since such a function is compiled in the crate that awaits it, with all that it
/// spawns. The proxy would then be optimised for size, as the daemons are, and not for speed.
pub fn start<H: Handler>(
    listener: TcpListener,
    tls: Option<Arc<ServerConfig>>,
    workers: Arc<Workers<H>>,
    permits: Arc<Semaphore>,
    draining: CancellationToken,
    tasks: &TaskTracker,
) {
    tasks.spawn(accept(listener, tls, workers, permits, draining, tasks.clone()));
}

async fn accept<H: Handler>(
    listener: TcpListener,
    tls: Option<Arc<ServerConfig>>,
    workers: Arc<Workers<H>>,
    permits: Arc<Semaphore>,
    draining: CancellationToken,
    tasks: TaskTracker,
) {
    loop {
        let (stream, address) = tokio::select! {
            accepted = sockets::accept(&listener) => accepted,
            () = draining.cancelled() => return,
        };
        let Ok(permit) = Arc::clone(&permits).try_acquire_owned() else {
            counter!(H::REFUSED_METRIC, "reason" => "connections").increment(1);
            continue;
        };
        let tls = tls.clone();
        // Each request reads this token, and a clone would share its lock with the connections of all cores.
        let draining = draining.child_token();
        let permit = ConnectionPermit::new(permit, H::CONNECTIONS_METRIC);
        // Deregisters the socket from this runtime, since a worker's runtime serves it.
        let Ok(stream) = stream.into_std() else { continue };
        workers.spawn(|handler| {
            let connection = Connection { handler, draining, requested: Notify::new(), _permit: permit };
            tasks.track_future(async move {
                match TcpStream::from_std(stream) {
                    Ok(stream) => connection.run(stream, address, tls).await,
                    Err(error) => tracing::warn!(%error, "a connection cannot be served"),
                }
            })
        });
    }
}

/// Permit for one of the allowed connections; also counted in a metric.
struct ConnectionPermit {
    _permit: OwnedSemaphorePermit,
    metric: &'static str,
}

impl ConnectionPermit {
    fn new(permit: OwnedSemaphorePermit, metric: &'static str) -> Self {
        gauge!(metric).increment(1);
        Self { _permit: permit, metric }
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        gauge!(self.metric).decrement(1);
    }
}

struct Connection<H> {
    handler: Arc<H>,
    draining: CancellationToken,
    /// Is notified of each request.
    requested: Notify,
    _permit: ConnectionPermit,
}

impl<H: Handler> Connection<H> {
    async fn run(self, stream: TcpStream, address: SocketAddr, tls: Option<Arc<ServerConfig>>) {
        let Some(tls) = tls else {
            let without_tls = None;
            return self.serve(stream, Peer::new(address, without_tls)).await;
        };
        match self.handshake(stream, tls).await {
            Ok(stream) => {
                let (_, session) = stream.get_ref();
                let name = session.server_name().map(str::to_owned);
                self.serve(stream, Peer::new(address, Some(name))).await;
            }
            Err(error) => {
                counter!(H::REFUSED_METRIC, "reason" => "tls").increment(1);
                tracing::debug!(%address, %error, "TLS handshake failed");
            }
        }
    }

    /// Does the TLS handshake within the timeout of a request's head. After the client's hello, the handler may wait
    /// for a certificate that is about to come. That wait does not count against the timeout.
    async fn handshake(&self, stream: TcpStream, tls: Arc<ServerConfig>) -> io::Result<TlsStream<TcpStream>> {
        let limit = self.handler.head_limits().timeout;
        let start = tokio::time::Instant::now();
        let begun = timeout(limit, LazyConfigAcceptor::new(Acceptor::default(), stream)).await??;
        let remaining = limit.saturating_sub(start.elapsed());
        let name = begun.client_hello().server_name().map(str::to_owned);
        if let Some(name) = name {
            self.handler.wait_for_certificate(&name).await;
        }
        timeout(remaining, begun.into_stream(tls)).await?
    }

    async fn answer(
        self: Arc<Self>,
        request: Request<Incoming>,
        peer: Arc<Peer>,
    ) -> Result<Response<H::Body>, Infallible> {
        self.requested.notify_one();
        let is_http1 = request.version() < Version::HTTP_2;
        let mut response = self.handler.serve(request, &peer).await;
        // The client then opens a new connection, instead of sending a request into one that is being closed.
        if is_http1 && self.draining.is_cancelled() {
            response.headers_mut().entry(CONNECTION).or_insert(HeaderValue::from_static("close"));
        }
        Ok(response)
    }

    /// Waits until the proxy shuts down and the connection can be closed without losing a request, or until
    /// its first request is overdue.
    async fn until_closable(&self) {
        // A new connection is kept until its first request has come, even during a shutdown. Clients repeat a request
        // that fails on a connection that was idle, but not the first request of a new connection.
        if timeout(self.handler.head_limits().timeout, self.requested.notified()).await.is_err() {
            return;
        }
        self.draining.cancelled().await;
        tokio::time::sleep(LINGER).await;
    }

    /// Serves HTTP/1 or HTTP/2 until the connection ends. Once it is closable, only its running requests are finished.
    async fn serve<S: AsyncRead + AsyncWrite + Unpin + Send + 'static>(self, stream: S, peer: Peer) {
        let this = Arc::new(self);
        let answering = Arc::clone(&this);
        let peer = Arc::new(peer);
        let service = service_fn(move |request| Arc::clone(&answering).answer(request, Arc::clone(&peer)));
        let builder = server(this.handler.head_limits());
        let connection = builder.serve_connection_with_upgrades(TokioIo::new(stream), service);
        tokio::pin!(connection);
        let ended = tokio::select! {
            ended = connection.as_mut() => ended,
            () = this.until_closable() => {
                connection.as_mut().graceful_shutdown();
                connection.as_mut().await
            }
        };
        if let Err(error) = ended {
            tracing::debug!(%error, "connection ended");
        }
    }
}

fn server(limits: HeadLimits) -> auto::Builder<TokioExecutor> {
    let mut builder = auto::Builder::new(TokioExecutor::new());
    builder
        .http1()
        .timer(TokioTimer::new())
        .header_read_timeout(limits.timeout)
        // hyper accepts no less than 8 KiB.
        .max_buf_size(limits.bytes.max(8 * 1024))
        .max_headers(limits.fields)
        .http2()
        .timer(TokioTimer::new())
        .max_header_list_size(u32::try_from(limits.bytes).unwrap_or(u32::MAX))
        .max_concurrent_streams(128)
        .keep_alive_interval(Duration::from_secs(20))
        .keep_alive_timeout(Duration::from_secs(20));
    builder
}
