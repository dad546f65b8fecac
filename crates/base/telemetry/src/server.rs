//! HTTP server for monitoring: `/metrics`, `/healthz` (the process runs) and `/readyz` (every health check passes;
//! otherwise 503 with the reasons). Two endpoints, so that a supervisor does not restart a daemon because of an
//! outage.

use std::net::SocketAddr;
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::IntoResponse;
use axum::routing::get;
use axum::{Json, Router};
use iono_tasks::Periodic;
use serde_json::json;

use crate::error::TelemetryError;
use crate::health::Health;
use crate::logs::{TelemetryConfig, metrics};
use crate::shutdown::Shutdown;

/// Pause between two drains of the histograms.
const DRAIN_INTERVAL: Duration = Duration::from_secs(5);

/// Starts the server, which runs until shutdown. Returns the bound address, or `None` when none is configured.
///
/// # Errors
/// [`TelemetryError::Listen`] when the address cannot be bound.
pub async fn serve(
    config: &TelemetryConfig,
    health: &Health,
    shutdown: &Shutdown,
) -> Result<Option<SocketAddr>, TelemetryError> {
    let Some(address) = config.listen else { return Ok(None) };
    let listen = |source| TelemetryError::Listen { address, source };
    let listener = tokio::net::TcpListener::bind(address).await.map_err(listen)?;
    let bound = listener.local_addr().map_err(listen)?;
    let app = Router::new()
        .route("/healthz", get(|| async { Json(json!({ "ok": true })) }))
        .route("/readyz", get(readyz))
        .route("/metrics", get(render))
        .with_state((health.clone(), shutdown.clone()));

    shutdown.spawn_cancellable("telemetry", async move {
        tokio::select! {
            () = iono_http::serve_unlimited(listener, app) => {}
            () = drain_histograms() => {}
        }
    });
    Ok(Some(bound))
}

/// Drains the histograms periodically. The recorder keeps every sample until then, also if nothing reads the metrics.
async fn drain_histograms() {
    let mut rounds = Periodic::starting_now(DRAIN_INTERVAL);
    while rounds.next().await {
        if let Some(handle) = metrics() {
            handle.run_upkeep();
        }
    }
}

async fn readyz(State((health, shutdown)): State<(Health, Shutdown)>) -> impl IntoResponse {
    let draining = shutdown.is_draining();
    let ok = health.is_ok() && !draining;
    let status = if ok { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    (status, Json(json!({ "ok": ok, "draining": draining, "checks": health.report() })))
}

async fn render() -> String {
    metrics().map(metrics_exporter_prometheus::PrometheusHandle::render).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn readiness_follows_the_checks_and_liveness_does_not() {
        let config = TelemetryConfig { listen: "127.0.0.1:0".parse().ok(), ..TelemetryConfig::default() };
        let health = Health::default();
        let shutdown = Shutdown::new();
        crate::init(&config).unwrap();
        let rpc = health.check("rpc");
        let address = serve(&config, &health, &shutdown).await.unwrap().unwrap();
        let get = |path: &str| reqwest::get(format!("http://{address}{path}"));

        assert_eq!(get("/healthz").await.unwrap().status(), 200);
        let answer = get("/readyz").await.unwrap();
        assert_eq!(answer.status(), 503);
        assert!(answer.text().await.unwrap().contains("starting"));
        rpc.ok();
        assert_eq!(get("/readyz").await.unwrap().status(), 200);

        metrics::counter!("iono_test_total").increment(3);
        assert!(get("/metrics").await.unwrap().text().await.unwrap().contains("iono_test_total 3"));

        shutdown.begin();
        assert!(shutdown.drain(Duration::from_secs(60)).await);
        assert!(get("/healthz").await.is_err());
    }
}
