//! Configuration and start of logs, metrics and the export of spans.

use std::net::SocketAddr;
use std::sync::OnceLock;

use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};
use opentelemetry_sdk::trace::SdkTracer;
use serde::{Deserialize, Serialize};
use tracing::{Level, Metadata, Subscriber};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::filter_fn;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::{SubscriberInitExt, TryInitError};

use crate::error::TelemetryError;
use crate::otlp::{self, OtlpEndpoint};

/// The `[telemetry]` table of a daemon's configuration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct TelemetryConfig {
    /// Format of the log lines: `text` for people, `json` for collectors.
    pub format: LogFormat,
    /// Which events are logged, in the syntax of `tracing`'s env filter; `RUST_LOG` wins.
    pub filter: String,
    /// Where `/metrics`, `/healthz` and `/readyz` are served; none when absent.
    pub listen: Option<SocketAddr>,
    /// URL of a collector to which spans are exported, by OTLP over HTTP; none are exported when absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub otlp_endpoint: Option<OtlpEndpoint>,
}

/// Format of the log lines, which go to stderr.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// One line for people.
    #[default]
    Text,
    /// One JSON object a line.
    Json,
}

impl Default for TelemetryConfig {
    fn default() -> Self {
        Self { format: LogFormat::Text, filter: "info".to_owned(), listen: None, otlp_endpoint: None }
    }
}

static METRICS: OnceLock<PrometheusHandle> = OnceLock::new();

/// The metrics recorder of this process, once [`init`] has run.
pub(crate) fn metrics() -> Option<&'static PrometheusHandle> {
    METRICS.get()
}

/// Starts logging and installs the metrics recorder. Call it once, at the beginning of `main`.
///
/// With an `otlp_endpoint` it also starts the export of spans, and has to be called inside the runtime.
///
/// # Errors
/// [`TelemetryError`] when the filter or the endpoint is malformed, or when it was called before.
pub fn init(config: &TelemetryConfig) -> Result<(), TelemetryError> {
    let text = std::env::var("RUST_LOG").unwrap_or_else(|_| config.filter.clone());
    let filter = EnvFilter::try_new(&text)
        .map_err(|error| TelemetryError::Filter { filter: text, reason: error.to_string() })?;
    let tracer = config.otlp_endpoint.as_ref().map(otlp::start).transpose()?;
    let is_terminal = std::io::IsTerminal::is_terminal(&std::io::stderr());
    let builder = tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr);
    let started = match config.format {
        LogFormat::Text => install(builder.with_ansi(is_terminal).finish(), tracer),
        LogFormat::Json => install(builder.json().flatten_event(true).finish(), tracer),
    };
    started.map_err(|error| TelemetryError::AlreadyInitialized(error.to_string()))?;
    let handle = PrometheusBuilder::new()
        .install_recorder()
        .map_err(|error| TelemetryError::AlreadyInitialized(error.to_string()))?;
    METRICS.set(handle).map_err(|_| TelemetryError::AlreadyInitialized("metrics".to_owned()))
}

/// Makes `log` the subscriber of this process. The spans that pass its filter also go to `tracer`, if there is one.
fn install<S>(log: S, tracer: Option<SdkTracer>) -> Result<(), TryInitError>
where
    S: Subscriber + for<'span> LookupSpan<'span> + Send + Sync + 'static,
{
    let export = tracer.map(|tracer| tracing_opentelemetry::layer::<S>().with_tracer(tracer));
    log.with(export).with(filter_fn(keeps_secrets)).try_init()
}

/// Whether a line may be logged at all. The client of Docker logs each request below the level `info`, with the
/// environment of a tenant's container. No configured filter can leave that out, since one that selects a lease's span
/// selects the lines of all libraries within it.
fn keeps_secrets(line: &Metadata<'_>) -> bool {
    let is_detail = matches!(*line.level(), Level::DEBUG | Level::TRACE);
    !(is_detail && line.target().starts_with("bollard"))
}
