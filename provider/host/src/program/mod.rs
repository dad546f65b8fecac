//! What the programs `provider` and `fizz` have in common besides hosting: output, checks, and parts of their
//! daemons.

pub mod checks;
pub mod folders;
pub mod lease_api;
pub mod lost_order;
pub mod output;
pub mod sources;
pub mod who;
pub mod who_args;

use std::path::Path;
use std::process::ExitCode;

use crate::config::{Config, ConfigError, Role};

/// Loads the settings of a command, and prints their warnings. A daemon logs them instead.
///
/// # Errors
/// As [`Config::load`].
pub fn load_settings(role: Role, path: &Path, overrides: &[String]) -> Result<Config, ConfigError> {
    let config = Config::load(role, path, overrides)?;
    for warning in config.warnings() {
        output::message(&format!("warning: {warning}"));
    }
    Ok(config)
}

/// The exit code for the outcome of a command. Failed checks are no error to print, since their list was printed.
///
/// # Errors
/// Any other error of the command.
pub fn exit_code(outcome: anyhow::Result<()>) -> anyhow::Result<ExitCode> {
    match outcome {
        Ok(()) => Ok(ExitCode::SUCCESS),
        Err(error) if error.is::<checks::ChecksFailed>() => Ok(ExitCode::FAILURE),
        Err(error) => Err(error),
    }
}
