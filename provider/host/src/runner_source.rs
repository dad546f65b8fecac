//! Programs of the provider that run in containers: `slark-runner` for challenges, `function-runner` for functions.

use std::path::PathBuf;

use anyhow::{Context as _, Result};
use iono_runtime::{PullPolicy, Runtime, RuntimeError};

use crate::config::{Config, Engine};

/// File name of the program for challenges, and its command in the image.
pub(crate) const CHALLENGE_RUNNER: &str = "slark-runner";
/// File name of the program that runs functions.
pub(crate) const FUNCTION_RUNNER: &str = "function-runner";
/// The placeholder by which a manifest names the provider's own `function-runner` as its image.
pub const FUNCTION_RUNNER_IMAGE: &str = "ionosphere/function-runner:48";

/// Where a program or its image comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RunnerSource {
    /// A file of this machine.
    File(PathBuf),
    /// An image in a registry that the cluster reaches.
    Image(String),
}

impl RunnerSource {
    /// Finds the runner for challenges: the configured one, or else the program beside this one.
    ///
    /// # Errors
    /// When there is none: what to set.
    pub fn find(config: &Config) -> Result<Self> {
        Self::of(
            config,
            CHALLENGE_RUNNER,
            config.runtime.challenge_runner.clone(),
            "runtime.challenge_runner",
        )
    }

    /// Finds the runner for functions: the configured one, or else the program beside this one.
    ///
    /// # Errors
    /// When there is none: what to set.
    pub fn for_functions(config: &Config) -> Result<Self> {
        Self::of(config, FUNCTION_RUNNER, config.functions.runner.clone(), "functions.runner")
    }

    fn of(config: &Config, program: &str, configured: Option<PathBuf>, key: &str) -> Result<Self> {
        if config.runtime.engine == Engine::Kubernetes {
            let image = config.runtime.kubernetes.challenge_image.clone();
            let image = image.context(
                "set runtime.kubernetes.challenge_image to this provider's own image, which has the program for them",
            )?;
            return Ok(Self::Image(image));
        }
        let beside = || Some(std::env::current_exe().ok()?.parent()?.join(program));
        let file = configured.or_else(beside).unwrap_or_else(|| program.into());
        let missing = || format!("there is no {}; install it, or set {key}", file.display());
        std::fs::metadata(&file).with_context(missing)?;
        Ok(Self::File(file))
    }

    /// The image, and when it is pulled.
    pub(crate) async fn image(&self, runtime: &dyn Runtime) -> Result<(String, PullPolicy), RuntimeError> {
        match self {
            Self::File(program) => Ok((runtime.import_program(program).await?, PullPolicy::Never)),
            Self::Image(image) => Ok((image.clone(), PullPolicy::IfNotPresent)),
        }
    }
}
