//! A daemon as its owner has set it up: its folder, its configuration file and its keys, from which its processes and
//! commands start.

use std::path::{Path, PathBuf};

use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result, ensure};
use iono_bls::SecretKey;
use serde_json::Value;

use crate::daemon::Launch;
use crate::{Daemon, Devnet, Keystore, Program, Settings, Setup, SlotClock, TEST_TIMEOUT, binary, free_port};

/// Name of the keystore with which a daemon signs its transactions.
const HOT_KEY: &str = "hot-key";

/// One configured daemon, which may be started any number of times.
#[derive(Debug, Clone)]
pub struct Instance {
    /// The folder of its configuration file and its keys.
    pub dir: PathBuf,
    /// Its configuration file.
    pub config: PathBuf,
    /// URL of its server of health checks and metrics, without a path.
    pub telemetry: String,
    /// The file of the [`SlotClock`] by which it counts slots. Without one it uses this machine's clock.
    pub slot_clock: Option<PathBuf>,
    program: Program,
    binary: PathBuf,
}

/// What a command printed, and how it ended.
#[derive(Debug, Clone)]
pub struct CommandOutput {
    /// Whether its exit code was 0.
    pub succeeded: bool,
    /// Its standard output.
    pub stdout: String,
    /// Its standard error.
    pub stderr: String,
}

impl Devnet {
    /// The shipped settings of a program, for this chain and for files in `dir`.
    ///
    /// # Errors
    /// When a path cannot stand in TOML.
    pub fn settings(&self, program: Program, setup: Setup, dir: &Path) -> Result<Settings> {
        let places = format!(
            "data_dir = '{dir}/data'\n\
             chain.rpc = ['{rpc}']\n\
             chain.address_book = '{book}'\n\
             chain.sender.lock_dir = '{dir}/locks'\n",
            dir = dir.display(),
            rpc = self.anvil.url(),
            book = self.book_path().display(),
        );
        let settings = Settings::new(program, setup)?.with(&places)?;
        // A light node sends no transactions.
        if program == Program::Fizz {
            return Ok(settings);
        }
        let hot_key = Keystore::named(dir, HOT_KEY);
        let keys = format!(
            "keys.hot_key = '{}'\nkeys.passphrase_file = '{}'\n",
            hot_key.file.display(),
            hot_key.passphrase_file.display(),
        );
        settings.with(&keys)
    }

    /// Configures a daemon for this chain, in the folder `name` within [`Devnet::dir`]. It has no keys yet.
    ///
    /// # Errors
    /// When its binary is not built, or its files cannot be written.
    pub fn instance(&self, program: Program, setup: Setup, name: &str) -> Result<Instance> {
        let dir = self.dir().join(name);
        std::fs::create_dir_all(&dir)?;
        let config = dir.join(format!("{}.toml", program.name()));
        let telemetry = format!("127.0.0.1:{}", free_port()?);
        let settings = self.settings(program, setup, &dir)?;
        settings.with(&format!("telemetry.listen = '{telemetry}'"))?.write(&config)?;
        Ok(Instance {
            dir,
            config,
            telemetry: format!("http://{telemetry}"),
            slot_clock: None,
            program,
            binary: binary(program.name())?,
        })
    }
}

impl Instance {
    /// Changes the keys that this TOML has in its configuration file, and keeps the others.
    ///
    /// # Errors
    /// When it is no TOML.
    pub fn configure(&self, changes: &str) -> Result<()> {
        Settings::edit(&self.config, changes)
    }

    /// Has it reach the chain at another URL, such as a proxy that the test interrupts.
    ///
    /// # Errors
    /// When its configuration file cannot be written.
    pub fn use_rpc(&self, url: &str) -> Result<()> {
        self.configure(&format!("chain.rpc = ['{url}']"))
    }

    /// Writes the keystore with which it signs its transactions.
    ///
    /// # Errors
    /// As [`Keystore::write`].
    pub async fn write_hot_key(&self, key: &PrivateKeySigner) -> Result<Keystore> {
        Keystore::write(&self.dir, HOT_KEY, key).await
    }

    /// Makes it an operator with this BLS key, and returns the URL at which other operators reach it.
    ///
    /// # Errors
    /// As [`Keystore::write`].
    pub async fn make_operator(&self, secret: &SecretKey) -> Result<String> {
        let keystore = Keystore::write_bls(&self.dir, "bls", secret).await?;
        self.configure(&keystore.settings("operator"))?;
        let listen = format!("127.0.0.1:{}", free_port()?);
        self.configure(&format!("operator.listen = '{listen}'"))?;
        Ok(format!("http://{listen}"))
    }

    /// Its `data_dir`.
    #[must_use]
    pub fn data_dir(&self) -> PathBuf {
        self.dir.join("data")
    }

    /// URL of its `/readyz`.
    #[must_use]
    pub fn ready_url(&self) -> String {
        format!("{}/readyz", self.telemetry)
    }

    /// URL of its `/metrics`.
    #[must_use]
    pub fn metrics_url(&self) -> String {
        format!("{}/metrics", self.telemetry)
    }

    /// Its program with its configuration file. The caller adds the command.
    #[must_use]
    pub fn launch(&self) -> Launch {
        self.configured(Daemon::launch(&self.binary))
    }

    /// As [`Instance::launch`], through a shell script that prepares something and then executes its arguments.
    #[must_use]
    pub fn launch_through(&self, script: &str) -> Launch {
        let shell = Daemon::launch("/bin/sh").args(["-c", script, "sh"]);
        self.configured(shell.arg(&self.binary))
    }

    fn configured(&self, launch: Launch) -> Launch {
        let launch = launch.arg("--config").arg(&self.config);
        match &self.slot_clock {
            Some(file) => launch.env(SlotClock::VARIABLE, file),
            None => launch,
        }
    }

    /// Starts the daemon without waiting. It is killed at the fail-point, if one is given.
    ///
    /// # Errors
    /// When the binary does not start.
    pub fn start(&self, failpoint: Option<&str>) -> Result<Daemon> {
        let launch = self.launch().arg("run");
        match failpoint {
            Some(name) => launch.failpoint(name).start(),
            None => launch.start(),
        }
    }

    /// Starts the daemon and waits until it is ready.
    ///
    /// # Errors
    /// As [`Instance::until_ready`].
    pub async fn run(&self) -> Result<Daemon> {
        let mut daemon = self.start(None)?;
        self.until_ready(&mut daemon).await?;
        Ok(daemon)
    }

    /// Waits until its process is ready.
    ///
    /// # Errors
    /// With its log when it ends or does not become ready.
    pub async fn until_ready(&self, daemon: &mut Daemon) -> Result<()> {
        daemon.ready(&self.ready_url(), TEST_TIMEOUT).await
    }

    /// Whether its daemon is ready now.
    pub async fn is_ready(&self) -> bool {
        let response = crate::http::get(self.ready_url()).await;
        response.is_ok_and(|response| response.status().is_success())
    }

    /// Runs one of its commands with `--json`, which may fail.
    ///
    /// # Errors
    /// When the binary does not start.
    pub async fn output(&self, args: &[&str]) -> Result<CommandOutput> {
        let output = self.launch().arg("--json").args(args).output().await?;
        Ok(CommandOutput {
            succeeded: output.status.success(),
            stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
        })
    }

    /// The result of one of its commands that has to succeed.
    ///
    /// # Errors
    /// With its output when it fails or prints no JSON.
    pub async fn json(&self, args: &[&str]) -> Result<Value> {
        let output = self.output(args).await?;
        let command = format!("{} {}", self.program.name(), args.join(" "));
        ensure!(output.succeeded, "{command} failed:\n{}{}", output.stdout, output.stderr);
        output.json().context(command)
    }
}

impl CommandOutput {
    /// The result that it printed. `check` prints its findings also when it fails.
    ///
    /// # Errors
    /// With its output when that is no JSON.
    pub fn json(&self) -> Result<Value> {
        let parsed = serde_json::from_str(&self.stdout);
        parsed.with_context(|| format!("it printed no JSON:\n{}{}", self.stdout, self.stderr))
    }
}
