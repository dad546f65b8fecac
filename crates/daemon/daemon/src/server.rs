//! HTTP server for other operators. It is public, so requests are limited in size, number, rate and time.

use std::net::{IpAddr, SocketAddr};
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use axum::extract::{ConnectInfo, DefaultBodyLimit, Request, State};
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use axum_server::Handle;
use governor::{DefaultKeyedRateLimiter, Quota};
use hyper_util::rt::TokioTimer;
use iono_telemetry::Shutdown;
use serde_json::json;
use tower_http::timeout::TimeoutLayer;

/// Requests of one IP address.
const MAX_REQUESTS_PER_SECOND: NonZeroU32 = NonZeroU32::new(50).expect("not zero");
const MAX_BURST: NonZeroU32 = NonZeroU32::new(500).expect("not zero");
/// For reading the headers.
const HEADER_TIMEOUT: Duration = Duration::from_secs(5);
/// Interval at which the rate limiter drops addresses without recent requests.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(60);

type RateLimiter = Arc<DefaultKeyedRateLimiter<IpAddr>>;

/// What a server accepts.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// Largest body of a request, unless its route has a limit of its own.
    pub body_bytes: usize,
    /// For receiving and answering a request.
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
    let quota = Quota::per_second(MAX_REQUESTS_PER_SECOND).allow_burst(MAX_BURST);
    let rate_limiter: RateLimiter = Arc::new(DefaultKeyedRateLimiter::keyed(quota));
    let routes = routes
        .layer(DefaultBodyLimit::max(limits.body_bytes))
        .layer(TimeoutLayer::with_status_code(StatusCode::REQUEST_TIMEOUT, limits.request_timeout))
        // The outermost layer, so that bodies above the rate limit are not read.
        .layer(from_fn_with_state(rate_limiter.clone(), limit_rate));

    let handle = Handle::new();
    let mut server = axum_server::from_tcp(listener)?.handle(handle.clone());
    server.http_builder().http1().timer(TokioTimer::new()).header_read_timeout(HEADER_TIMEOUT);
    let token = shutdown.token();
    shutdown.spawn(what, async move {
        let serving = server.serve(routes.into_make_service_with_connect_info::<SocketAddr>());
        let cleanup = async {
            loop {
                tokio::time::sleep(CLEANUP_INTERVAL).await;
                rate_limiter.retain_recent();
            }
        };
        tokio::select! {
            served = serving => {
                if let Err(error) = served {
                    tracing::error!(%error, "{what} are no longer taken");
                }
            }
            () = cleanup => {}
            () = token.cancelled() => handle.shutdown(),
        }
    });
    Ok(())
}

async fn limit_rate(
    State(rate_limiter): State<RateLimiter>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    request: Request,
    next: Next,
) -> Response {
    if rate_limiter.check_key(&peer.ip()).is_err() {
        return refuse(StatusCode::TOO_MANY_REQUESTS, "too_many", "slower, please");
    }
    next.run(request).await
}

/// A refusal with a code for programs and a message for people.
#[must_use]
pub fn refuse(status: StatusCode, error: &str, message: &str) -> Response {
    (status, Json(json!({ "error": error, "message": message }))).into_response()
}
