//! A program that the supervisor keeps running.

use std::ffi::OsString;

use iono_error::Result;
use tokio::process::Command;

use crate::programs;

/// A program that the supervisor keeps running. It is restarted when any of these fields changes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Supervised {
    /// The name in the status, and of its log.
    pub(crate) name: String,
    pub(crate) program: &'static str,
    pub(crate) arguments: Vec<OsString>,
    pub(crate) environment: Vec<(&'static str, OsString)>,
    /// The content of its configuration file, if it has one.
    pub(crate) config: Option<String>,
    /// The URL that answers with success when it works.
    pub(crate) ready_url: String,
}

impl Supervised {
    pub(crate) fn command(&self) -> Result<Command> {
        let mut command = programs::command(self.program)?;
        command.args(&self.arguments).envs(self.environment.iter().cloned());
        Ok(command)
    }
}
