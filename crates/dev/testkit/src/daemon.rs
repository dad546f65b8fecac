//! Runs a binary as a process. Tests watch its health endpoint and its log, and send signals to stop it.

use std::ffi::OsStr;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Output, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tempfile::TempDir;
use tokio::process::{Child, Command};

use crate::eventually;

/// A process that runs or has ended. It is killed when this is dropped.
pub struct Daemon {
    child: Child,
    log: PathBuf,
    _dir: TempDir,
}

/// Command line and environment of a process to start.
pub struct Launch {
    command: Command,
}

impl Daemon {
    /// Prepares to start `binary`, which [`crate::binary`] finds. Fail-points and passphrases are not inherited
    /// from the test's environment.
    #[must_use]
    pub fn launch(binary: impl AsRef<Path>) -> Launch {
        let mut command = Command::new(binary.as_ref());
        command
            .env_remove("IONO_FAILPOINT")
            .env_remove("IONO_PASSPHRASE_FILE")
            .stdin(Stdio::null())
            .kill_on_drop(true);
        Launch { command }
    }

    /// Waits until `url` (a `/readyz` or `/healthz`) answers 200.
    ///
    /// # Errors
    /// With the log when the process ends first or `limit` passes.
    pub async fn ready(&mut self, url: &str, limit: Duration) -> Result<()> {
        let start = std::time::Instant::now();
        let client = crate::http::client();
        loop {
            // One request that is never answered must leave time for another one.
            let last_answer = match client.get(url).timeout(limit / 3).send().await {
                Ok(response) if response.status().is_success() => return Ok(()),
                Ok(response) => response.text().await.unwrap_or_default(),
                Err(error) => format!("{error:?}"),
            };
            if let Some(status) = self.child.try_wait()? {
                bail!("ended with {status} before it was ready:\n{}", self.logs());
            }
            if start.elapsed() > limit {
                bail!("{url} was not ready within {limit:?}: {last_answer}\n{}", self.logs());
            }
            tokio::time::sleep(Duration::from_millis(30)).await;
        }
    }

    /// Waits until the log contains `text`.
    ///
    /// # Errors
    /// With the log when `limit` passes.
    pub async fn logged(&self, text: &str, limit: Duration) -> Result<()> {
        let seen = eventually(text, limit, || async { self.logs().contains(text).then_some(()) }).await;
        seen.with_context(|| format!("log:\n{}", self.logs()))
    }

    /// Everything that it has written to stdout and stderr.
    #[must_use]
    pub fn logs(&self) -> String {
        String::from_utf8_lossy(&std::fs::read(&self.log).unwrap_or_default()).into_owned()
    }

    /// Process id; `None` after a wait for its end.
    #[must_use]
    pub fn pid(&self) -> Option<u32> {
        self.child.id()
    }

    /// Sends a signal without waiting.
    ///
    /// # Errors
    /// When the process has ended.
    pub fn signal(&self, signal: Signal) -> Result<()> {
        let pid = self.child.id().context("the process has ended")?;
        Ok(kill(Pid::from_raw(i32::try_from(pid)?), signal)?)
    }

    /// Sends SIGKILL and waits for the end.
    ///
    /// # Errors
    /// When the process has already ended.
    pub async fn kill(&mut self) -> Result<ExitStatus> {
        self.signal(Signal::SIGKILL)?;
        self.wait(Duration::from_secs(60)).await
    }

    /// Sends SIGTERM and waits for a graceful shutdown.
    ///
    /// # Errors
    /// When the process has already ended or does not end within `limit`.
    pub async fn terminate(&mut self, limit: Duration) -> Result<ExitStatus> {
        self.signal(Signal::SIGTERM)?;
        self.wait(limit).await
    }

    /// Waits for the end.
    ///
    /// # Errors
    /// With the log when `limit` passes.
    pub async fn wait(&mut self, limit: Duration) -> Result<ExitStatus> {
        match tokio::time::timeout(limit, self.child.wait()).await {
            Ok(status) => Ok(status?),
            Err(_) => bail!("did not end within {limit:?}:\n{}", self.logs()),
        }
    }

    /// Waits until the process was ended by SIGKILL, as fail-points do.
    ///
    /// # Errors
    /// With the log when it ends in another way or not within `limit`.
    pub async fn wait_killed(&mut self, limit: Duration) -> Result<()> {
        let status = self.wait(limit).await?;
        if status.signal() != Some(Signal::SIGKILL as i32) {
            bail!("ended with {status} instead of SIGKILL:\n{}", self.logs());
        }
        Ok(())
    }

    /// Resident memory in KiB.
    ///
    /// # Errors
    /// When the process has ended.
    pub fn memory_kib(&self) -> Result<u64> {
        let pid = self.child.id().context("the process has ended")?;
        let status = std::fs::read_to_string(format!("/proc/{pid}/status"))?;
        let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).context("no VmRSS")?;
        Ok(line.trim().trim_end_matches(" kB").trim().parse()?)
    }

    /// The processor time of all its threads so far, also of those that have ended.
    ///
    /// # Errors
    /// When the process has ended.
    pub fn processor_time(&self) -> Result<Duration> {
        /// The unit of times in `/proc`.
        const TICK: Duration = Duration::from_millis(10);
        /// The place of `utime` after the process's name; `stime` follows it.
        const USER_TIME_FIELD: usize = 11;
        let pid = self.child.id().context("the process has ended")?;
        let stat = std::fs::read_to_string(format!("/proc/{pid}/stat"))?;
        let (_, fields) = stat.rsplit_once(')').context("no name of the process")?;
        let ticks = fields.split_whitespace().skip(USER_TIME_FIELD).take(2).map(str::parse::<u32>);
        Ok(TICK * ticks.sum::<Result<u32, _>>()?)
    }
}

impl Launch {
    /// Adds an argument.
    #[must_use]
    pub fn arg(mut self, arg: impl AsRef<OsStr>) -> Self {
        self.command.arg(arg);
        self
    }

    /// Adds arguments.
    #[must_use]
    pub fn args<S: AsRef<OsStr>>(mut self, args: impl IntoIterator<Item = S>) -> Self {
        self.command.args(args);
        self
    }

    /// Sets an environment variable.
    #[must_use]
    pub fn env(mut self, key: &str, value: impl AsRef<OsStr>) -> Self {
        self.command.env(key, value);
        self
    }

    /// Lets the process kill itself at a fail-point: `name`, or `name:n` for the n-th time that it is reached.
    #[must_use]
    pub fn failpoint(self, name: &str) -> Self {
        self.env("IONO_FAILPOINT", name)
    }

    /// Sets the working directory.
    #[must_use]
    pub fn current_dir(mut self, dir: impl AsRef<Path>) -> Self {
        self.command.current_dir(dir);
        self
    }

    /// Runs the process to its end, and returns what it printed.
    ///
    /// # Errors
    /// When the binary does not start.
    pub async fn output(mut self) -> Result<Output> {
        let output = self.command.output().await;
        output.with_context(|| format!("cannot start {:?}", self.command.as_std().get_program()))
    }

    /// Starts the process.
    ///
    /// # Errors
    /// When the binary does not start.
    pub fn start(mut self) -> Result<Daemon> {
        let dir = tempfile::tempdir()?;
        let log = dir.path().join("log");
        let file = std::fs::File::create(&log)?;
        let child = self
            .command
            .stdout(file.try_clone()?)
            .stderr(file)
            .spawn()
            .with_context(|| format!("cannot start {:?}", self.command.as_std().get_program()))?;
        Ok(Daemon { child, log, _dir: dir })
    }
}
