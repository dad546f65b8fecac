//! The HTTP server: `/v1/report`, and endpoints for bandwidth tests.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use iono_http::{ConnectionLimits, ErrorResponse, Http1, Protocol, Server, WhenFull};
use iono_telemetry::Shutdown;
use tokio::net::TcpListener;

use crate::bandwidth_test::{self, TestLock};
use crate::monitor::MachineMonitor;

/// Limits on open connections. The only client is the provider, which needs a few.
const CONNECTION_LIMITS: ConnectionLimits =
    ConnectionLimits { total: 256, when_full: WhenFull::Close, per_client: 32, exempts_loopback: false };
/// The server's HTTP settings. The timeout is above the 90 seconds for which the provider keeps an idle connection.
const PROTOCOL: Protocol =
    Protocol::Http1(Http1 { header_timeout: Duration::from_secs(120), max_buffer_bytes: None });

/// # Errors
/// If the address cannot be bound.
pub(crate) async fn serve(
    address: SocketAddr,
    monitor: Arc<MachineMonitor>,
    shutdown: &Shutdown,
) -> std::io::Result<()> {
    let listener = TcpListener::bind(address).await?;
    tracing::info!(address = %listener.local_addr()?, "reports are served");
    let network = Router::new()
        .route("/v1/source", get(bandwidth_test::source))
        .route("/v1/sink", post(bandwidth_test::sink))
        .with_state(TestLock::new());
    let app = Router::new().route("/v1/report", get(report)).with_state(monitor).merge(network);
    let token = shutdown.token();
    shutdown.spawn("reports", async move {
        let mut server = Server::new(listener, CONNECTION_LIMITS);
        token.run_until_cancelled(server.serve(app, PROTOCOL)).await;
        server.drain(crate::DRAIN_TIMEOUT).await;
    });
    Ok(())
}

async fn report(State(monitor): State<Arc<MachineMonitor>>) -> Result<Response, ErrorResponse> {
    match monitor.report() {
        Some(report) => Ok(Json(report).into_response()),
        None => Err(ErrorResponse::text(StatusCode::SERVICE_UNAVAILABLE, "the machine is being measured\n")),
    }
}
