//! A daemon whose configuration file is written.

use std::path::PathBuf;
use std::time::Duration;

use iono_error::{ErrorContext as _, ErrorKind, Result};
use iono_presets::Program;
use serde_json::Value;

use crate::programs;
use crate::supervised::Supervised;

const PROBE_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Daemon {
    pub(crate) program: Program,
    /// The name of the daemon's folder and log, such as `provider-1`.
    pub(crate) name: String,
    pub(crate) config_file: PathBuf,
    /// The content of the daemon's configuration file. A running daemon is restarted when it changes.
    pub(crate) config: String,
    pub(crate) telemetry_port: u16,
    pub(crate) clock_offset_file: PathBuf,
}

impl Daemon {
    /// Runs one of the daemon's commands, and returns the JSON that it prints.
    pub(crate) async fn command(&self, arguments: &[&str]) -> Result<Value> {
        let description = format!("{} {}", self.program.name(), arguments.first().unwrap_or(&""));
        let mut command = self.with_arguments(arguments).command()?;
        let printed = programs::output(command.arg("--json"), &description).await?;
        serde_json::from_str(&printed).or_hint(
            ErrorKind::Setup,
            format_args!("`{description}` has printed no JSON"),
            "install the same release of it as of `iono`",
        )
    }

    /// How the supervisor runs the daemon.
    pub(crate) fn supervised(&self) -> Supervised {
        self.with_arguments(&["run"])
    }

    fn with_arguments(&self, own_arguments: &[&str]) -> Supervised {
        let mut arguments = vec!["--config".into(), self.config_file.clone().into()];
        arguments.extend(own_arguments.iter().map(Into::into));
        Supervised {
            name: self.name.clone(),
            program: self.program.name(),
            arguments,
            environment: vec![(iono_time::CLOCK_OFFSET_VARIABLE, self.clock_offset_file.clone().into())],
            config: Some(self.config.clone()),
            ready_url: format!("http://127.0.0.1:{}/readyz", self.telemetry_port),
        }
    }
}

/// A client for plain HTTP on this machine. It ignores the user's proxy.
pub(crate) fn local_client() -> Result<reqwest::Client> {
    let client = iono_http::client_builder().no_proxy().build();
    client.or_fail(ErrorKind::Failed, "cannot prepare a client for HTTP")
}

/// Asks a daemon whether it is ready. The error says why it is not.
pub(crate) async fn probe(client: &reqwest::Client, ready_url: &str) -> Result<(), String> {
    let Ok(response) = client.get(ready_url).timeout(PROBE_TIMEOUT).send().await else {
        return Err("it does not answer".to_owned());
    };
    if response.status().is_success() {
        return Ok(());
    }
    let report: Value = response.json().await.unwrap_or_default();
    let checks = report["checks"].as_object().into_iter().flatten();
    let reasons: Vec<String> =
        checks.filter_map(|(name, check)| Some(format!("{name}: {}", check["reason"].as_str()?))).collect();
    Err(reasons.join("; "))
}
