//! A daemon of a service that bills by use, set up with its own commands.

use std::path::PathBuf;

use anyhow::{Result, ensure};
use iono_testkit::{Daemon, Program, Settings, free_port, http};
use serde_json::Value;

use crate::Network;
use crate::cli::text;
use crate::network::{READY_TIMEOUT, path};

/// A `storage-node`, an `indexer` or a `vpn-node`.
pub struct ServiceDaemon {
    pub(crate) program: Program,
    pub(crate) launcher: PathBuf,
    dir: PathBuf,
    /// The port of its metrics and health checks.
    pub metrics: u16,
    /// `KEY@HOST:PORT`.
    pub endpoint: String,
    /// Its process, while it runs.
    pub daemon: Option<Daemon>,
}

impl ServiceDaemon {
    /// Configures it for the network, with `changes` in TOML, and runs `init`. `launcher` is the
    /// program, or a script that starts it.
    ///
    /// # Errors
    /// When a setting is wrong.
    pub async fn init(
        network: &Network,
        program: Program,
        launcher: PathBuf,
        name: &str,
        changes: &str,
    ) -> Result<Self> {
        let (dir, metrics) = (network.dir().join(name), free_port()?);
        std::fs::create_dir_all(&dir)?;
        let settings = network.settings(program, &dir)?;
        let settings = settings.with(&format!("telemetry.listen = '127.0.0.1:{metrics}'"))?;
        settings.with(changes)?.write(&dir.join("config.toml"))?;

        let mut daemon = Self { program, launcher, dir, metrics, endpoint: String::new(), daemon: None };
        let made = daemon.json("init").await?;
        network.anvil.fund(text(&made, "/account")?.parse()?, 10_u128.pow(19)).await?;
        daemon.endpoint = text(&made, "/endpoint")?;
        Ok(daemon)
    }

    /// Changes a setting, such as `table.key`, for its next start. The value is TOML.
    ///
    /// # Errors
    /// When it is not.
    pub fn set(&self, key: &str, value: &str) -> Result<()> {
        Settings::edit(&self.config(), &format!("{key} = {value}"))
    }

    pub(crate) fn config(&self) -> PathBuf {
        self.dir.join("config.toml")
    }

    /// Its `data_dir`.
    #[must_use]
    pub fn data(&self) -> PathBuf {
        self.dir.join("data")
    }

    /// Runs one of its commands, whose words are separated by spaces, with `--json`.
    ///
    /// # Errors
    /// When it fails.
    pub async fn json(&self, command: &str) -> Result<Value> {
        let mut run = tokio::process::Command::new(&self.launcher);
        let output =
            run.arg("--config").arg(self.config()).args(command.split(' ')).arg("--json").output().await?;
        let printed = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes)).concat();
        ensure!(output.status.success(), "{} {command}: {printed}", self.program.name());
        Ok(serde_json::from_slice(&output.stdout)?)
    }

    /// Kills it if it runs, and starts it; with a fail-point it dies there.
    ///
    /// # Errors
    /// When it does not become ready.
    pub async fn start(&mut self, failpoint: Option<&str>) -> Result<()> {
        self.kill().await;
        let launch = Daemon::launch(&self.launcher).args(["--config", path(&self.config())?, "run"]);
        let launch = match failpoint {
            Some(name) => launch.failpoint(name),
            None => launch,
        };
        let daemon = self.daemon.insert(launch.start()?);
        daemon.ready(&format!("http://127.0.0.1:{}/healthz", self.metrics), READY_TIMEOUT).await?;
        daemon.logged(" running", READY_TIMEOUT).await
    }

    /// The URL of its health checks.
    #[must_use]
    pub fn ready_url(&self) -> String {
        format!("http://127.0.0.1:{}/readyz", self.metrics)
    }

    /// Puts an empty folder in the place of the running daemon's data, and returns where the data is now.
    ///
    /// # Errors
    /// When the daemon does not come to wait for it.
    pub async fn unmount(&self) -> Result<PathBuf> {
        let disk = self.dir.join("unmounted");
        std::fs::rename(self.data(), &disk)?;
        std::fs::create_dir(self.data())?;
        let reason = format!("{} lacks the data", self.data().display());
        http::until_check_fails(&self.ready_url(), "data_dir", &reason).await?;
        Ok(disk)
    }

    /// Kills it, deletes its data, and accepts the loss. It stays stopped.
    ///
    /// # Errors
    /// When it takes the loss for a first start.
    pub async fn lose_data(&mut self) -> Result<()> {
        self.kill().await;
        std::fs::remove_dir_all(self.data())?;
        ensure!(self.json("status").await.is_err(), "{} does not miss its data", self.program.name());
        self.json("accept-loss").await.map(drop)
    }

    /// With SIGKILL.
    pub async fn kill(&mut self) {
        if let Some(mut daemon) = self.daemon.take() {
            // It may have died already.
            let _ = daemon.kill().await;
        }
    }
}
