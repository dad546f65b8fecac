//! The errors with which logs, metrics or the export of spans fail to start.

use std::net::SocketAddr;

/// Why telemetry did not start.
#[derive(Debug, thiserror::Error)]
pub enum TelemetryError {
    /// The filter is malformed.
    #[error("the log filter `{filter}` is malformed: {reason}; write for example `info,iono_chain=debug`")]
    Filter {
        /// The filter as it was written in `RUST_LOG` or the configuration.
        filter: String,
        /// What is wrong with the filter.
        reason: String,
    },
    /// Logs or metrics were set up before in this process.
    #[error("logs or metrics are set up already: {0}")]
    AlreadyInitialized(String),
    /// The address is in use or not one of this machine.
    #[error("cannot listen on {address} for metrics and health: {source}; choose another `telemetry.listen`")]
    Listen {
        /// The address in `telemetry.listen`.
        address: SocketAddr,
        /// The system's error.
        source: std::io::Error,
    },
    /// The collector's URL is malformed. The reason does not quote the URL, which may contain a password.
    #[error("the OTLP endpoint is malformed: {0}; write for example `http://127.0.0.1:4318`")]
    OtlpEndpoint(String),
    /// The exporter of spans cannot be set up, for example because a variable `OTEL_*` asks for compression.
    #[error("cannot export spans: {0}")]
    OtlpExport(String),
}
