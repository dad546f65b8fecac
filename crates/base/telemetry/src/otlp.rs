//! Exports spans to a collector, by OTLP over HTTP.
//!
//! A span that ends goes into a bounded queue, and is dropped if the queue is full. A thread of the SDK sends the queue
//! in batches. So no task of the daemon waits for the collector.

use std::error::Error;
use std::fmt;
use std::path::PathBuf;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use opentelemetry::trace::TracerProvider;
use opentelemetry_http::{Bytes, HttpClient, HttpError, Request, Response};
use opentelemetry_otlp::{RetryPolicy, SpanExporter, WithExportConfig, WithHttpConfig};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::{SdkTracer, SdkTracerProvider};
use parking_lot::Mutex;
use reqwest::Url;
use serde::{Deserialize, Serialize};
use tokio::runtime::Handle;
use tokio::sync::oneshot;

use crate::error::TelemetryError;

/// The path at which a collector takes spans, by the specification of OTLP.
const TRACES_PATH: &str = "/v1/traces";
/// How long the collector may take to accept one batch.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a shutdown waits for the pending spans to be sent.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);
/// Shortest time between two warnings about failed exports.
const WARNING_INTERVAL: Duration = Duration::from_hours(1);
/// Largest number of log events that one span carries. It bounds the memory of a span that lives long.
const MAX_EVENTS_PER_SPAN: u32 = 32;

static PROVIDER: OnceLock<SdkTracerProvider> = OnceLock::new();

/// The URL of a collector as it was configured. It may contain a password, so `Debug` does not show it.
// It is checked at the start and not while it is deserialized, because a parser's error may quote the value.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct OtlpEndpoint(String);

impl From<String> for OtlpEndpoint {
    fn from(url: String) -> Self {
        Self(url)
    }
}

impl fmt::Debug for OtlpEndpoint {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("OtlpEndpoint").finish_non_exhaustive()
    }
}

impl OtlpEndpoint {
    /// Fails if the URL is malformed, as the start of an export would.
    pub fn check(&self) -> Result<(), TelemetryError> {
        self.traces_url().map(drop)
    }

    /// The URL to which spans are posted. An endpoint without a path gets [`TRACES_PATH`].
    fn traces_url(&self) -> Result<Url, TelemetryError> {
        let mut url = Url::parse(&self.0).map_err(|error| TelemetryError::OtlpEndpoint(error.to_string()))?;
        if !matches!(url.scheme(), "http" | "https") {
            return Err(TelemetryError::OtlpEndpoint(
                "it begins neither with http:// nor https://".to_owned(),
            ));
        }
        if url.path() == "/" {
            url.set_path(TRACES_PATH);
        }
        Ok(url)
    }
}

/// Starts the thread that exports spans, and returns the tracer that feeds it.
pub(crate) fn start(endpoint: &OtlpEndpoint) -> Result<SdkTracer, TelemetryError> {
    let url = endpoint.traces_url()?;
    // The exporter quotes its endpoint in errors, so only the client knows the credentials, the path and the query.
    let origin = url.origin().ascii_serialization();
    let exporter = SpanExporter::builder()
        .with_http()
        .with_endpoint(origin)
        .with_http_client(CollectorClient::new(url)?)
        // Retries would make every shutdown wait for a collector that is down.
        .with_retry_policy(RetryPolicy::disabled())
        .build()
        .map_err(start_error)?;
    let provider = PROVIDER.get_or_init(|| {
        SdkTracerProvider::builder()
            .with_resource(Resource::builder().with_service_name(program_name()).build())
            .with_max_events_per_span(MAX_EVENTS_PER_SPAN)
            .with_batch_exporter(exporter)
            .build()
    });
    Ok(provider.tracer("ionosphere"))
}

/// Sends the spans that have ended, and waits for that at most [`FLUSH_TIMEOUT`]. Without an export it does nothing.
pub(crate) async fn flush() {
    let Some(provider) = PROVIDER.get() else { return };
    let (sender, flushed) = oneshot::channel();
    // The SDK blocks for longer than the timeout. A runtime that ends would wait for `spawn_blocking`, but a process
    // does not wait for a detached thread.
    let thread = std::thread::Builder::new().spawn(move || {
        let _ = sender.send(provider.force_flush());
    });
    if thread.is_ok() && tokio::time::timeout(FLUSH_TIMEOUT, flushed).await.is_err() {
        tracing::warn!("the collector did not take the last spans in time");
    }
}

/// The file name by which this program was started, such as `provider`.
fn program_name() -> String {
    let path = PathBuf::from(std::env::args_os().next().unwrap_or_default());
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

fn start_error(error: impl fmt::Display) -> TelemetryError {
    TelemetryError::OtlpExport(error.to_string())
}

/// Posts batches of spans to the collector, and warns when that fails.
struct CollectorClient {
    client: reqwest::Client,
    /// Where batches are posted. `reqwest` turns a user and a password in it into basic authentication.
    url: Url,
    /// The daemon's runtime. `reqwest` needs one, and the SDK's thread has none.
    runtime: Handle,
    last_warning: Mutex<Option<Instant>>,
}

impl fmt::Debug for CollectorClient {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("CollectorClient").finish_non_exhaustive()
    }
}

impl CollectorClient {
    fn new(url: Url) -> Result<Self, TelemetryError> {
        let runtime = Handle::try_current().map_err(start_error)?;
        let client = iono_http::client_builder()
            .timeout(REQUEST_TIMEOUT)
            // A redirect would carry the spans, and headers with a key, to a host that nobody configured.
            .redirect(reqwest::redirect::Policy::none())
            .build()
            .map_err(start_error)?;
        Ok(Self { client, url, runtime, last_warning: Mutex::new(None) })
    }

    /// Logs a failed export, unless one was logged within [`WARNING_INTERVAL`].
    fn warn(&self, reason: &str) {
        let mut last_warning = self.last_warning.lock();
        if last_warning.is_none_or(|time| time.elapsed() >= WARNING_INTERVAL) {
            *last_warning = Some(Instant::now());
            tracing::warn!(reason, "cannot export spans, so they are dropped; check the OTLP endpoint");
        }
    }
}

#[async_trait::async_trait]
impl HttpClient for CollectorClient {
    async fn send_bytes(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let (head, body) = request.into_parts();
        let post = self.client.post(self.url.clone()).headers(head.headers).body(body);
        // `send` starts the timer of the timeout when it is called, so the call itself has to be inside the runtime.
        let sent = self.runtime.spawn(async move { post.send().await.map(|response| response.status()) });
        let reason = match sent.await? {
            // The body only counts rejected spans. It is not read, so its size does not matter.
            Ok(status) if status.is_success() => return Ok(Response::new(Bytes::new())),
            Ok(status) => format!("the collector answered {status}"),
            Err(error) => root_cause(&error.without_url()),
        };
        self.warn(&reason);
        Err(reason.into())
    }
}

/// The text of an error's innermost cause, such as "Connection refused".
fn root_cause(mut error: &dyn Error) -> String {
    while let Some(cause) = error.source() {
        error = cause;
    }
    error.to_string()
}
