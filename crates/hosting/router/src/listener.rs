//! Accepts HTTP and HTTPS connections, with limits on their number, the size of a request's head, and time.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use metrics::{counter, gauge};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::proxy::{Peer, Proxy};
use crate::workers::Workers;
use crate::{Limits, sockets};

/// Accepts connections until `stop` is cancelled, with TLS if `tls` is given.
///
/// This is not an `async fn`, since such a function is compiled in the crate that awaits it, with all that it spawns. The
/// proxy would then be optimised for size, as the daemons are, and not for speed.
pub(crate) fn start(
    listener: TcpListener,
    tls: Option<TlsAcceptor>,
    workers: Arc<Workers>,
    permits: Arc<Semaphore>,
    stop: CancellationToken,
    tasks: &TaskTracker,
) {
    tasks.spawn(accept(listener, tls, workers, permits, stop, tasks.clone()));
}

async fn accept(
    listener: TcpListener,
    tls: Option<TlsAcceptor>,
    workers: Arc<Workers>,
    permits: Arc<Semaphore>,
    stop: CancellationToken,
    tasks: TaskTracker,
) {
    loop {
        let (stream, address) = tokio::select! {
            accepted = sockets::accept(&listener) => accepted,
            () = stop.cancelled() => return,
        };
        let Ok(permit) = Arc::clone(&permits).try_acquire_owned() else {
            counter!("iono_router_refused_total", "reason" => "connections").increment(1);
            continue;
        };
        let (tls, stop, permit) = (tls.clone(), stop.clone(), ConnectionPermit::new(permit));
        // Deregisters the socket from this runtime, since a worker's runtime serves it.
        let Ok(stream) = stream.into_std() else { continue };
        workers.spawn(|proxy| {
            let connection = Connection { proxy, stop, _permit: permit };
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
struct ConnectionPermit(#[expect(dead_code, reason = "given back when dropped")] OwnedSemaphorePermit);

impl ConnectionPermit {
    fn new(permit: OwnedSemaphorePermit) -> Self {
        gauge!("iono_router_connections").increment(1);
        Self(permit)
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        gauge!("iono_router_connections").decrement(1);
    }
}

struct Connection {
    proxy: Arc<Proxy>,
    stop: CancellationToken,
    _permit: ConnectionPermit,
}

impl Connection {
    async fn run(self, stream: TcpStream, address: SocketAddr, tls: Option<TlsAcceptor>) {
        let Some(tls) = tls else { return self.serve(stream, Peer::new(address, None)).await };
        match tokio::time::timeout(self.proxy.limits.header_timeout, tls.accept(stream)).await {
            Ok(Ok(stream)) => {
                let name = stream.get_ref().1.server_name().map(str::to_owned);
                self.serve(stream, Peer::new(address, Some(name))).await;
            }
            Ok(Err(error)) => {
                counter!("iono_router_refused_total", "reason" => "tls").increment(1);
                tracing::debug!(%address, %error, "TLS handshake failed");
            }
            Err(_) => counter!("iono_router_refused_total", "reason" => "tls").increment(1),
        }
    }

    async fn serve<S: AsyncRead + AsyncWrite + Unpin + Send + 'static>(self, stream: S, peer: Peer) {
        let (proxy, peer) = (Arc::clone(&self.proxy), Arc::new(peer));
        let service = service_fn(move |request| Arc::clone(&proxy).serve(request, Arc::clone(&peer)));
        let builder = server(&self.proxy.limits);
        let connection = builder.serve_connection_with_upgrades(TokioIo::new(stream), service);
        tokio::pin!(connection);
        let ended = tokio::select! {
            ended = connection.as_mut() => ended,
            () = self.stop.cancelled() => {
                connection.as_mut().graceful_shutdown();
                connection.as_mut().await
            }
        };
        if let Err(error) = ended {
            tracing::debug!(%error, "connection ended");
        }
    }
}

fn server(limits: &Limits) -> auto::Builder<TokioExecutor> {
    let mut builder = auto::Builder::new(TokioExecutor::new());
    builder
        .http1()
        .timer(TokioTimer::new())
        .header_read_timeout(limits.header_timeout)
        // hyper accepts no less than 8 KiB.
        .max_buf_size(limits.header_bytes.max(8 * 1024))
        .max_headers(limits.headers)
        .http2()
        .timer(TokioTimer::new())
        .max_header_list_size(u32::try_from(limits.header_bytes).unwrap_or(u32::MAX))
        .max_concurrent_streams(128)
        .keep_alive_interval(Duration::from_secs(20))
        .keep_alive_timeout(Duration::from_secs(20));
    builder
}
