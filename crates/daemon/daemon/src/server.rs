//! HTTP server for other operators. It is public, so connections are limited in number, and requests in size, rate and time.

use std::net::{IpAddr, SocketAddr};
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use axum::extract::{ConnectInfo, DefaultBodyLimit, Request, State};
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use axum::{Extension, Router};
use governor::{DefaultKeyedRateLimiter, Quota};
use iono_http::{Connection, ConnectionLimits, ErrorResponse, Http1, Protocol, Server, WhenFull};
use iono_net::client_of;
use iono_tasks::Periodic;
use iono_telemetry::Shutdown;
use tokio::net::TcpListener;
use tower_http::timeout::TimeoutLayer;

#[cfg(test)]
mod tests;

/// Limits on the server's open connections. Strangers must not use up the files that the daemon needs for the chain and
/// its store.
const CONNECTION_LIMITS: ConnectionLimits =
    ConnectionLimits { total: 4_096, when_full: WhenFull::Close, per_client: 64, exempts_loopback: true };
/// The average rate of requests of one IPv4 address or IPv6 network.
const MAX_REQUESTS_PER_SECOND: NonZeroU32 = NonZeroU32::new(50).expect("not zero");
/// The number of requests that one IPv4 address or IPv6 network may send at once.
const MAX_BURST: NonZeroU32 = NonZeroU32::new(500).expect("not zero");
/// The time in which the head of a request must arrive. An idle connection is closed after it too.
pub(crate) const HEADER_TIMEOUT: Duration = Duration::from_secs(5);
const PROTOCOL: Protocol =
    Protocol::Http1Or2(Http1 { header_timeout: HEADER_TIMEOUT, max_buffer_bytes: None }, None);
/// Interval at which the rate limiter drops addresses without recent requests.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(60);

type RateLimiter = Arc<DefaultKeyedRateLimiter<IpAddr>>;

/// What a server accepts.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// Largest body of a request, unless its route has a limit of its own.
    pub body_bytes: usize,
    /// The time in which a request must be received and answered.
    pub request_timeout: Duration,
}

/// Starts the server, which runs until shutdown. `what` names in messages what other operators send.
///
/// # Errors
/// When the address cannot be bound.
pub fn serve(
    listen: SocketAddr,
    what: &'static str,
    routes: Router,
    limits: Limits,
    shutdown: &Shutdown,
) -> Result<()> {
    let listener = std::net::TcpListener::bind(listen)
        .with_context(|| format!("cannot listen at {listen} for other operators' {what}"))?;
    listener.set_nonblocking(true)?;
    let mut server = Server::new(TcpListener::from_std(listener)?, CONNECTION_LIMITS);
    let quota = Quota::per_second(MAX_REQUESTS_PER_SECOND).allow_burst(MAX_BURST);
    let rate_limiter: RateLimiter = Arc::new(DefaultKeyedRateLimiter::keyed(quota));
    let routes = routes
        .layer(DefaultBodyLimit::max(limits.body_bytes))
        .layer(TimeoutLayer::with_status_code(StatusCode::REQUEST_TIMEOUT, limits.request_timeout))
        // The outermost layer, so that bodies above the rate limit are not read.
        .layer(from_fn_with_state(rate_limiter.clone(), limit_rate));

    let serve_connection = move |connection: Connection| {
        let routes = routes.clone().layer(Extension(ConnectInfo(connection.peer)));
        async move {
            // The protocol's own timeout begins only when the first bytes have shown the version of HTTP.
            tokio::time::timeout(HEADER_TIMEOUT, connection.stream.peek(&mut [0])).await??;
            connection.serve(routes, PROTOCOL).await
        }
    };
    shutdown.spawn_cancellable(what, async move {
        tokio::join!(server.serve_with(serve_connection), forget_idle_clients(&rate_limiter));
    });
    Ok(())
}

async fn forget_idle_clients(rate_limiter: &RateLimiter) {
    let mut rounds = Periodic::starting_after_pause(CLEANUP_INTERVAL);
    while rounds.next().await {
        rate_limiter.retain_recent();
    }
}

async fn limit_rate(
    State(rate_limiter): State<RateLimiter>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    request: Request,
    next: Next,
) -> Result<Response, ErrorResponse> {
    if rate_limiter.check_key(&client_of(peer.ip())).is_err() {
        return Err(ErrorResponse::new(StatusCode::TOO_MANY_REQUESTS, "too_many", "slower, please"));
    }
    Ok(next.run(request).await)
}
