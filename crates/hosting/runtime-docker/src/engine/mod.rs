//! The container engine as one owner sees it: the connection, the meaning of errors, and the owner's objects.
//!
//! The owner is the provider for which this runtime works. Several providers can share one engine.

mod flavour;
mod freeze;
pub(crate) mod labels;
mod objects;
pub(crate) mod time;

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use bollard::Docker;
use bollard::errors::Error;
use bollard::models::SystemInfo;
use iono_runtime::RuntimeError;
use parking_lot::Mutex;
use tokio::sync::watch;

use labels::Names;

/// An engine that does not answer within this time counts as unreachable.
const TIMEOUT: Duration = Duration::from_secs(60);
/// How long [`Engine::recent_info`] keeps an answer.
const INFO_LIFETIME: Duration = Duration::from_secs(60);

/// The engine at a socket. The client is created at first use, since the engine may be down when the provider
/// starts.
#[derive(Debug)]
pub(crate) struct Engine {
    socket: PathBuf,
    docker: OnceLock<Docker>,
    /// The last answer to [`Engine::recent_info`], and when it came.
    info: Mutex<Option<(Instant, SystemInfo)>>,
    /// Set once the engine is known to be of a kind that runs leases.
    is_supported: OnceLock<()>,
    /// The containers that this process has paused for a moment.
    frozen: watch::Sender<HashSet<String>>,
    /// Names of the owner's objects.
    pub(crate) names: Names,
}

impl Engine {
    pub(crate) fn new(socket: PathBuf, names: Names) -> Self {
        Self {
            socket,
            docker: OnceLock::new(),
            info: Mutex::default(),
            is_supported: OnceLock::new(),
            frozen: watch::Sender::default(),
            names,
        }
    }

    pub(crate) fn socket(&self) -> &Path {
        &self.socket
    }

    /// The client; every call opens its own connection.
    pub(crate) fn docker(&self) -> Result<&Docker, RuntimeError> {
        if let Some(docker) = self.docker.get() {
            return Ok(docker);
        }
        // Such a client names no version of the API, so each engine uses its own. An engine refuses versions that are
        // newer than itself, and recent engines also refuse old ones.
        let docker = Docker::connect_with_host(&format!("unix://{}", self.socket.display()))
            .map_err(|error| RuntimeError::Unreachable(error.to_string()))?;
        Ok(self.docker.get_or_init(|| docker.with_timeout(TIMEOUT)))
    }

    /// The client for requests that take as long as a tenant's copy, or as its process needs to stop.
    pub(crate) fn docker_without_timeout(&self) -> Result<Docker, RuntimeError> {
        Ok(self.docker()?.clone().with_timeout(Duration::from_secs(iono_time::YEAR)))
    }

    /// What the engine says about itself and its machine.
    pub(crate) async fn info(&self) -> Result<SystemInfo, RuntimeError> {
        self.docker()?.info().await.map_err(to_runtime_error)
    }

    /// As [`Engine::info`], but up to a minute old. The engine starts several programs for each answer, which is too
    /// much for the checks that read its folders every few seconds.
    pub(crate) async fn recent_info(&self) -> Result<SystemInfo, RuntimeError> {
        if let Some((at, info)) = &*self.info.lock()
            && at.elapsed() < INFO_LIFETIME
        {
            return Ok(info.clone());
        }
        let info = self.info().await?;
        *self.info.lock() = Some((Instant::now(), info.clone()));
        Ok(info)
    }
}

/// Converts an error of the client. Anything that is not an answer of the engine is `Unreachable`.
pub(crate) fn to_runtime_error(error: Error) -> RuntimeError {
    match error {
        Error::DockerResponseServerError { status_code, message } => status_error(status_code, message),
        Error::DockerStreamError { error } => status_error(500, error),
        Error::JsonDataError { message, .. } => {
            RuntimeError::Engine(format!("answered with an unknown form: {message}"))
        }
        other => RuntimeError::Unreachable(other.to_string()),
    }
}

fn status_error(status: u16, message: String) -> RuntimeError {
    if message.contains("no space left on device") {
        return RuntimeError::NoSpace(message);
    }
    match status {
        404 => RuntimeError::NotFound(message),
        400 | 403 => RuntimeError::Refused(message),
        _ => RuntimeError::Engine(message),
    }
}

/// The HTTP status of an error response.
pub(crate) fn http_status(error: &Error) -> Option<u16> {
    match error {
        Error::DockerResponseServerError { status_code, .. } => Some(*status_code),
        _ => None,
    }
}

/// Treats a missing object as success, and also the statuses 304 and 409.
pub(crate) fn ignore_missing<T>(result: Result<T, Error>) -> Result<(), RuntimeError> {
    match result {
        Err(error) if http_status(&error) == Some(404) => Ok(()),
        // "Already in progress" and "already stopped".
        Err(error) if matches!(http_status(&error), Some(304 | 409)) => Ok(()),
        other => other.map(drop).map_err(to_runtime_error),
    }
}

#[cfg(test)]
impl Engine {
    /// An engine that cannot be reached.
    pub(crate) fn nowhere() -> std::sync::Arc<Self> {
        let provider = iono_primitives::ProviderId(3);
        let owner = iono_runtime::Owner { chain_id: 1, registry: [7; 20].into(), provider };
        std::sync::Arc::new(Self::new("/nowhere/docker.sock".into(), Names::new(&owner)))
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn distinguishes_error_responses_from_no_answer() {
        let refused = |status_code, message: &str| {
            to_runtime_error(Error::DockerResponseServerError { status_code, message: message.to_owned() })
        };
        assert_matches!(refused(404, "no such container"), RuntimeError::NotFound(_));
        assert_matches!(refused(500, "write: no space left on device"), RuntimeError::NoSpace(_));
        assert_matches!(refused(500, "x"), RuntimeError::Engine(_));
        assert_matches!(to_runtime_error(Error::RequestTimeoutError), RuntimeError::Unreachable(_));
    }

    #[test]
    fn an_engine_that_is_not_there_is_unreachable() {
        assert_matches!(Engine::nowhere().docker(), Err(RuntimeError::Unreachable(_)));
    }
}
