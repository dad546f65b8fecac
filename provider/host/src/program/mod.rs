//! What the programs `provider` and `fizz` have in common besides hosting: output, checks, and parts of their
//! daemons.

pub mod checks;
pub mod lease_api;
pub mod lost_order;
pub mod output;
pub mod sources;

use std::process::ExitCode;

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
