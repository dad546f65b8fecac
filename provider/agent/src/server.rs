//! The HTTP server: `/v1/report`, and endpoints for bandwidth tests.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use iono_http::ErrorResponse;
use iono_telemetry::Shutdown;
use tokio::net::TcpListener;

use crate::bandwidth_test::{self, TestLock};
use crate::monitor::MachineMonitor;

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
        let served = axum::serve(listener, app).with_graceful_shutdown(token.cancelled_owned());
        if let Err(error) = served.await {
            tracing::error!(%error, "reports are no longer served");
        }
    });
    Ok(())
}

async fn report(State(monitor): State<Arc<MachineMonitor>>) -> Result<Response, ErrorResponse> {
    match monitor.report() {
        Some(report) => Ok(Json(report).into_response()),
        None => Err(ErrorResponse::text(StatusCode::SERVICE_UNAVAILABLE, "the machine is being measured\n")),
    }
}
