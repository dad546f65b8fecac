//! A daemon of a service that bills by use, set up with its own commands.

use std::path::PathBuf;

use anyhow::{Result, ensure};
use iono_testkit::{Daemon, free_port};
use serde_json::Value;

use crate::Network;
use crate::cli::text;
use crate::network::{READY_TIMEOUT, path};

/// A `storage-node`, an `indexer` or a `vpn-node`.
pub struct ServiceDaemon {
    program: &'static str,
    launcher: PathBuf,
    dir: PathBuf,
    /// The port of its metrics and health checks.
    pub metrics: u16,
    /// `KEY@HOST:PORT`.
    pub endpoint: String,
    /// Its process, while it runs.
    pub daemon: Option<Daemon>,
}

impl ServiceDaemon {
    /// Configures it with the file of `deploy/`, in which `changes` replace settings, and runs `init`. `launcher` is the
    /// program, or a script that starts it.
    pub(crate) async fn init(
        network: &Network,
        (program, launcher): (&'static str, PathBuf),
        name: &str,
        changes: &str,
    ) -> Result<Self> {
        let (dir, metrics) = (network.dir().join(name), free_port()?);
        std::fs::create_dir_all(&dir)?;
        let file = |name: &str| anyhow::Ok(format!("'{}'", path(&dir.join(name))?));
        let overrides = format!(
            "data_dir = {}\nchain.rpc = ['{}']\nchain.address_book = '{}'\nchain.sender.lock_dir = {}\nkeys.hot_key = {}\n\
             keys.passphrase_file = {}\ntelemetry.listen = '127.0.0.1:{metrics}'\n{changes}",
            file("data")?,
            network.rpc,
            path(&network.book_path)?,
            file("locks")?,
            file("key.json")?,
            file("key.passphrase")?,
        );
        let example =
            std::fs::read_to_string(iono_testkit::repo_root()?.join(format!("deploy/{program}.toml")))?;
        let mut settings: toml::Table = toml::from_str(&example)?;
        merge(&mut settings, toml::from_str(&overrides)?);
        std::fs::write(dir.join("config.toml"), toml::to_string(&settings)?)?;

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
        let mut settings: toml::Table =
            toml::from_str(&std::fs::read_to_string(self.dir.join("config.toml"))?)?;
        merge(&mut settings, toml::from_str(&format!("{key} = {value}"))?);
        Ok(std::fs::write(self.dir.join("config.toml"), toml::to_string(&settings)?)?)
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
        let output = run
            .arg("--config")
            .arg(self.dir.join("config.toml"))
            .args(command.split(' '))
            .arg("--json")
            .output()
            .await?;
        let printed = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes)).concat();
        ensure!(output.status.success(), "{} {command}: {printed}", self.program);
        Ok(serde_json::from_slice(&output.stdout)?)
    }

    /// Kills it if it runs, and starts it; with a fail-point it dies there.
    ///
    /// # Errors
    /// When it does not become ready.
    pub async fn start(&mut self, failpoint: Option<&str>) -> Result<()> {
        self.kill().await;
        let launch =
            Daemon::launch(&self.launcher).args(["--config", path(&self.dir.join("config.toml"))?, "run"]);
        let launch = match failpoint {
            Some(name) => launch.failpoint(name),
            None => launch,
        };
        let daemon = self.daemon.insert(launch.start()?);
        daemon.ready(&format!("http://127.0.0.1:{}/healthz", self.metrics), READY_TIMEOUT).await?;
        daemon.logged(" running", READY_TIMEOUT).await
    }

    /// With SIGKILL.
    pub async fn kill(&mut self) {
        if let Some(mut daemon) = self.daemon.take() {
            // It may have died already.
            let _ = daemon.kill().await;
        }
    }
}

fn merge(into: &mut toml::Table, from: toml::Table) {
    for (key, value) in from {
        match (into.get_mut(&key), value) {
            (Some(toml::Value::Table(present)), toml::Value::Table(table)) => merge(present, table),
            (_, value) => _ = into.insert(key, value),
        }
    }
}
