//! What all daemons need: logs, metrics, the export of spans, health checks, graceful shutdown, and fail-points for
//! tests that kill them.
//!
//! ```no_run
//! # async fn daemon() -> Result<(), Box<dyn std::error::Error>> {
//! use iono_telemetry::{Process, TelemetryConfig};
//!
//! let process = Process::start(&TelemetryConfig::default(), &[])?;
//! let rpc = process.health.check("rpc");
//! process.serve_health().await?;
//! process.shutdown.spawn_cancellable("rpc", async move { rpc.ok() });
//! process.shutdown.drain(std::time::Duration::from_secs(10)).await;
//! process.shutdown.outcome()?;
//! # Ok(()) }
//! ```

mod error;
mod failpoint;
mod health;
mod logs;
mod otlp;
mod process;
mod server;
mod shutdown;

pub use error::TelemetryError;
pub use failpoint::{UnknownFailPoint, check_fail_points, fail_point};
pub use health::{Check, Health};
pub use logs::{LogFormat, TelemetryConfig, init};
pub use otlp::OtlpEndpoint;
pub use process::{Process, StartError};
pub use server::serve;
pub use shutdown::{Shutdown, TaskPanicked};
