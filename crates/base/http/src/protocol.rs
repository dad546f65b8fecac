//! The versions of HTTP that a server speaks, and their settings.

use std::io;
use std::pin::{Pin, pin};
use std::time::Duration;

use axum::Router;
use hyper::server::conn::{http1, http2};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_util::sync::CancellationToken;

/// What a server speaks on a connection.
#[derive(Debug, Clone, Copy)]
pub enum Protocol {
    /// HTTP/1.1, with upgrades such as WebSocket and `CONNECT`.
    Http1(Http1),
    /// HTTP/1.1, or HTTP/2 if the client begins with its preface. Without limits, HTTP/2 has hyper's defaults.
    Http1Or2(Http1, Option<Http2Limits>),
    /// HTTP/2 alone.
    Http2(Http2),
    /// HTTP/1.1 or HTTP/2 without any timeout, both with WebSocket. It is for trusted clients.
    Unlimited,
}

/// The settings of HTTP/1.1.
#[derive(Debug, Clone, Copy)]
pub struct Http1 {
    /// The time in which the head of the next request must arrive. It also ends idle connections.
    pub header_timeout: Duration,
    /// The largest buffer of a connection, at least 8 KiB. `None` leaves hyper's default of about 400 KiB.
    pub max_buffer_bytes: Option<usize>,
}

/// The settings of HTTP/2.
#[derive(Debug, Clone, Copy)]
pub struct Http2 {
    /// The number of bytes that a client may send ahead in one request.
    pub stream_window_bytes: u32,
    /// The number of bytes that a client may send ahead in all requests of a connection.
    pub connection_window_bytes: u32,
    /// The time between the pings that detect a lost client.
    pub ping_interval: Duration,
}

/// The limits of HTTP/2 on a server that strangers reach.
#[derive(Debug, Clone, Copy)]
pub struct Http2Limits {
    /// The largest number of requests that a connection has in progress.
    pub max_concurrent_streams: u32,
    /// The largest size of a request's headers.
    pub max_header_bytes: u32,
    /// The time between the pings that detect a lost client.
    pub ping_interval: Duration,
    /// The time in which a client must answer a ping.
    pub ping_timeout: Duration,
}

/// A connection with or without TLS. Both have one type here, so that hyper is compiled only once.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

impl Protocol {
    /// Answers requests until the client leaves, or until `draining` is cancelled and no request is in progress.
    pub(crate) async fn serve(
        self,
        stream: Box<dyn Stream>,
        router: Router,
        draining: CancellationToken,
    ) -> io::Result<()> {
        let stream = TokioIo::new(stream);
        let service = TowerToHyperService::new(router);
        match self {
            Self::Http1(settings) => {
                let connection = settings.builder().serve_connection(stream, service).with_upgrades();
                drive(connection, |connection| connection.graceful_shutdown(), &draining).await
            }
            Self::Http1Or2(settings, limits) => {
                let mut builder = settings.builder_with_http2();
                if let Some(limits) = limits {
                    limits.apply(&mut builder);
                }
                let connection = builder.serve_connection_with_upgrades(stream, service).into_owned();
                drive(connection, |connection| connection.graceful_shutdown(), &draining).await
            }
            Self::Unlimited => {
                let mut builder = auto::Builder::new(TokioExecutor::new());
                builder.http2().enable_connect_protocol();
                let connection = builder.serve_connection_with_upgrades(stream, service).into_owned();
                drive(connection, |connection| connection.graceful_shutdown(), &draining).await
            }
            Self::Http2(settings) => {
                let connection = settings.builder().serve_connection(stream, service);
                drive(connection, |connection| connection.graceful_shutdown(), &draining).await
            }
        }
    }
}

/// Runs a connection to its end. Once `draining` is cancelled, `stop_taking_requests` is called on it.
async fn drive<C, E>(
    connection: C,
    stop_taking_requests: fn(Pin<&mut C>),
    draining: &CancellationToken,
) -> io::Result<()>
where
    C: Future<Output = Result<(), E>>,
    E: Into<Box<dyn std::error::Error + Send + Sync>>,
{
    let mut connection = pin!(connection);
    tokio::select! {
        ended = connection.as_mut() => return ended.map_err(io::Error::other),
        () = draining.cancelled() => {}
    }
    stop_taking_requests(connection.as_mut());
    connection.await.map_err(io::Error::other)
}

impl Http1 {
    fn builder(self) -> http1::Builder {
        let mut builder = http1::Builder::new();
        builder.timer(TokioTimer::new()).header_read_timeout(self.header_timeout);
        if let Some(bytes) = self.max_buffer_bytes {
            builder.max_buf_size(bytes);
        }
        builder
    }

    fn builder_with_http2(self) -> auto::Builder<TokioExecutor> {
        let mut builder = auto::Builder::new(TokioExecutor::new());
        builder.http1().timer(TokioTimer::new()).header_read_timeout(self.header_timeout);
        if let Some(bytes) = self.max_buffer_bytes {
            builder.http1().max_buf_size(bytes);
        }
        builder
    }
}

impl Http2 {
    fn builder(self) -> http2::Builder<TokioExecutor> {
        let mut builder = http2::Builder::new(TokioExecutor::new());
        builder
            .timer(TokioTimer::new())
            .initial_stream_window_size(self.stream_window_bytes)
            .initial_connection_window_size(self.connection_window_bytes)
            .keep_alive_interval(self.ping_interval);
        builder
    }
}

impl Http2Limits {
    fn apply(self, builder: &mut auto::Builder<TokioExecutor>) {
        builder
            .http2()
            .timer(TokioTimer::new())
            .keep_alive_interval(self.ping_interval)
            .keep_alive_timeout(self.ping_timeout)
            .max_concurrent_streams(self.max_concurrent_streams)
            .max_header_list_size(self.max_header_bytes);
    }
}
