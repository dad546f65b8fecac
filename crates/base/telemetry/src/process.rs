//! The first steps of every daemon.

use crate::error::TelemetryError;
use crate::failpoint::{UnknownFailPoint, check_fail_points};
use crate::health::Health;
use crate::logs::{TelemetryConfig, init};
use crate::server::serve;
use crate::shutdown::Shutdown;

/// A daemon's process that logs, records metrics, and ends in order at a signal.
pub struct Process {
    /// The checks that `/readyz` shows.
    pub health: Health,
    /// Begins at SIGTERM or SIGINT, or when a task panics.
    pub shutdown: Shutdown,
    config: TelemetryConfig,
}

/// Why a daemon's process did not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The environment names a fail-point that the daemon does not have.
    #[error(transparent)]
    FailPoint(#[from] UnknownFailPoint),
    /// Logs, metrics or the export of spans cannot be set up.
    #[error(transparent)]
    Telemetry(#[from] TelemetryError),
    /// No handler for signals can be installed.
    #[error(transparent)]
    Signals(#[from] std::io::Error),
}

impl Process {
    /// Starts logs and metrics, and listens for signals. `fail_points` has the list of each crate in the daemon. Call
    /// it once, inside the runtime.
    ///
    /// # Errors
    /// [`StartError`].
    pub fn start(config: &TelemetryConfig, fail_points: &[&[&str]]) -> Result<Self, StartError> {
        check_fail_points(fail_points)?;
        init(config)?;
        let shutdown = Shutdown::on_signals()?;
        Ok(Self { health: Health::default(), shutdown, config: config.clone() })
    }

    /// Serves health and metrics until the shutdown, if the configuration has an address for them.
    ///
    /// This is a step of its own, because a daemon without checks counts as ready: it adds one first.
    ///
    /// # Errors
    /// [`TelemetryError::Listen`] when the address cannot be bound.
    pub async fn serve_health(&self) -> Result<(), TelemetryError> {
        serve(&self.config, &self.health, &self.shutdown).await?;
        Ok(())
    }
}
