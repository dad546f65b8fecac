//! The export of spans by OTLP from a controller and from `iono watch`.
//!
//! A daemon has the collector's URL in its configuration file. These two have only a command line, which other users of
//! the machine can read, and the URL may contain a password. So they take it from the environment.

use std::time::Duration;

use iono_client::{ErrorContext as _, ErrorKind, Result};
use iono_telemetry::{OtlpEndpoint, Shutdown};

/// The environment variable with the URL of an OpenTelemetry collector.
pub const OTLP_VARIABLE: &str = "IONO_OTLP_ENDPOINT";

/// How long the server of metrics gets to end before the last spans are sent.
const SERVER_END_TIMEOUT: Duration = Duration::from_secs(1);

/// The collector that the environment names. An empty variable names none.
pub fn endpoint() -> Option<OtlpEndpoint> {
    let url = std::env::var_os(OTLP_VARIABLE).filter(|url| !url.is_empty())?;
    // Any text is taken here. The start of the export refuses one that is no URL.
    Some(url.to_string_lossy().into_owned().into())
}

/// Fails if the environment names a collector by a malformed URL.
pub fn check_endpoint() -> Result<()> {
    let Some(endpoint) = endpoint() else { return Ok(()) };
    endpoint.check().or_fail(ErrorKind::Setup, format_args!("cannot use {OTLP_VARIABLE}"))
}

/// Begins the shutdown of a process that exports spans, and sends the pending ones. It does nothing in any other.
pub async fn finish(shutdown: &Shutdown) {
    if endpoint().is_some() {
        shutdown.begin();
        shutdown.drain(SERVER_END_TIMEOUT).await;
    }
}
