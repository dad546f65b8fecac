//! The metrics and the spans of a watcher. It has no log of its own, since its messages say all.

use std::net::SocketAddr;

use iono_client::{ErrorContext as _, ErrorKind, Result};
use iono_controller::span_export;
use iono_telemetry::{Health, Shutdown, TelemetryConfig};

/// Selects the watcher's own spans, and the warning that their export fails. The filter applies to stderr too, where
/// the client's lines would be noise.
const OWN_SPANS: &str = "iono_watch=info,iono_telemetry=warn";

/// Whether a watcher that serves metrics at this address, if any, sets up the log of its process. It does so for
/// metrics and for the export of spans, and its program must then not have set one up.
#[must_use]
pub fn sets_up_log(metrics_address: Option<SocketAddr>) -> bool {
    metrics_address.is_some() || span_export::endpoint().is_some()
}

/// Starts the server of metrics and the export of spans, as far as they are asked for.
pub(crate) async fn start(
    metrics_address: Option<SocketAddr>,
    health: &Health,
    shutdown: &Shutdown,
) -> Result<()> {
    if !sets_up_log(metrics_address) {
        return Ok(());
    }
    span_export::check_endpoint()?;
    let otlp_endpoint = span_export::endpoint();
    let (filter, failure) = match otlp_endpoint {
        Some(_) => (OWN_SPANS, "cannot export spans"),
        None => ("off", "cannot record metrics"),
    };
    let config = TelemetryConfig {
        listen: metrics_address,
        filter: filter.to_owned(),
        otlp_endpoint,
        ..TelemetryConfig::default()
    };
    iono_telemetry::init(&config).or_fail(ErrorKind::Setup, failure)?;
    let served = iono_telemetry::serve(&config, health, shutdown).await;
    served.map(drop).or_fail(ErrorKind::Setup, "cannot serve metrics")
}
