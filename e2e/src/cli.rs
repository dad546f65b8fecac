//! Runs `iono` as a process, and reads its exit code and its JSON result.

use std::path::{Path, PathBuf};
use std::process::Output;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};

/// One user's `iono`: the binary and a home folder.
#[derive(Debug, Clone)]
pub struct Iono {
    binary: PathBuf,
    home: PathBuf,
    /// Names and values that each command gets in its environment.
    variables: Vec<(&'static str, String)>,
}

/// Longest time that a command of these tests may take.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(180);

impl Iono {
    /// Uses `home` as IONO_HOME.
    ///
    /// # Errors
    /// When the binary is not built.
    pub fn new(home: impl Into<PathBuf>) -> Result<Self> {
        Ok(Self { binary: iono_testkit::binary("iono")?, home: home.into(), variables: Vec::new() })
    }

    /// The same user with another program, such as a script that starts `iono` elsewhere.
    #[must_use]
    pub fn with_binary(&self, binary: PathBuf) -> Self {
        Self { binary, ..self.clone() }
    }

    /// The same user with one more environment variable.
    #[must_use]
    pub fn with_variable(mut self, name: &'static str, value: &str) -> Self {
        self.variables.push((name, value.to_owned()));
        self
    }

    /// The home folder.
    #[must_use]
    pub fn home(&self) -> &Path {
        &self.home
    }

    /// The command as a process that is not started yet.
    #[must_use]
    pub fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(&self.binary);
        command.env("IONO_HOME", &self.home).env_remove("IONO_PASSPHRASE_FILE").args(args);
        command.envs(self.variables.iter().cloned());
        command.stdin(std::process::Stdio::null()).kill_on_drop(true);
        command
    }

    /// Runs a command to its end, and gives its output even when it fails.
    ///
    /// # Errors
    /// When it cannot be started or takes too long.
    pub async fn output(&self, args: &[&str]) -> Result<Output> {
        let run = tokio::time::timeout(COMMAND_TIMEOUT, self.command(args).output());
        Ok(run.await.with_context(|| format!("iono {} took over {COMMAND_TIMEOUT:?}", args.join(" ")))??)
    }

    /// Runs a command that must succeed, with `--json`, and reads its result.
    ///
    /// # Errors
    /// With its output, when it fails or its result is no JSON.
    pub async fn json(&self, args: &[&str]) -> Result<Value> {
        let mut args = args.to_vec();
        // Before `--`: the arguments after it belong to the command in the container.
        let end = args.iter().position(|arg| *arg == "--").unwrap_or(args.len());
        args.insert(end, "--json");
        let output = self.output(&args).await?;
        let (stdout, stderr) =
            (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        if !output.status.success() {
            let why = self.bid_reasons(&stdout).await;
            bail!("iono {} ended with {}:\n{stdout}{stderr}{why}", args.join(" "), output.status);
        }
        serde_json::from_str(&stdout)
            .with_context(|| format!("iono {} wrote no JSON:\n{stdout}", args.join(" ")))
    }

    /// The reasons that providers give for an order without bids, to explain the failure of a test.
    async fn bid_reasons(&self, stdout: &str) -> String {
        let hint = serde_json::from_str::<serde_json::Value>(stdout).ok();
        let hint = hint.and_then(|document| document.pointer("/error/hint")?.as_str().map(str::to_owned));
        let order = hint.as_deref().and_then(|hint| hint.split("`iono bids ").nth(1)?.split('`').next());
        let Some(order) = order else { return String::new() };
        let output = self.output(&["bids", order]).await;
        output.map(|output| String::from_utf8_lossy(&output.stdout).into_owned()).unwrap_or_default()
    }

    /// Starts a command that runs until the result is dropped, such as `logs --follow`, and gives its lines as
    /// they come.
    ///
    /// # Errors
    /// When it cannot be started.
    pub fn stream(&self, args: &[&str]) -> Result<RunningCommand> {
        let mut child = self.command(args).stdout(std::process::Stdio::piped()).spawn()?;
        let lines = BufReader::new(child.stdout.take().context("no stdout")?).lines();
        Ok(RunningCommand { lines, command: args.join(" "), _child: child })
    }

    /// Lets `iono watch` look once without a grace period. Gives each message as its change and its finding, such as
    /// `new lease:2:crash`.
    ///
    /// # Errors
    /// When it takes too long, or prints anything but messages.
    pub async fn watch_once(&self) -> Result<Vec<String>> {
        let output = self.output(&["watch", "--once", "--json", "--patience", "0s"]).await?;
        let describe = |line: &str| {
            let message: Value = serde_json::from_str(line)?;
            Ok(format!("{} {}", text(&message, "/change")?, text(&message, "/finding")?))
        };
        String::from_utf8_lossy(&output.stdout).lines().map(describe).collect()
    }

    /// Runs a command that must fail, and gives its exit code and stderr.
    ///
    /// # Errors
    /// When it succeeds.
    pub async fn expect_failure(&self, args: &[&str]) -> Result<(i32, String)> {
        let output = self.output(args).await?;
        let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
        match output.status.code() {
            Some(0) => {
                bail!("iono {} succeeded:\n{}", args.join(" "), String::from_utf8_lossy(&output.stdout))
            }
            Some(code) => Ok((code, stderr)),
            None => bail!("iono {} died by a signal:\n{stderr}", args.join(" ")),
        }
    }
}

/// A command that is still running, and its output.
pub struct RunningCommand {
    lines: Lines<BufReader<ChildStdout>>,
    command: String,
    _child: Child,
}

impl RunningCommand {
    /// Waits for the next line that contains `text`.
    ///
    /// # Errors
    /// With the lines that came instead, when the command ends or `limit` passes first.
    pub async fn line_with(&mut self, text: &str, limit: Duration) -> Result<String> {
        let mut seen = Vec::new();
        let find = async {
            while let Some(line) = self.lines.next_line().await? {
                if line.contains(text) {
                    return Ok(line);
                }
                seen.push(line);
            }
            bail!("it ended")
        };
        let found = tokio::time::timeout(limit, find).await.context("time is over").flatten();
        found.with_context(|| format!("iono {} wrote no line with {text:?}, but {seen:?}", self.command))
    }
}

/// A nested field of a JSON result, by a pointer such as `/blocks/lease`.
///
/// # Errors
/// Names the pointer and shows the document when there is no such field.
pub fn field<'a>(document: &'a Value, pointer: &str) -> Result<&'a Value> {
    document.pointer(pointer).with_context(|| format!("no {pointer} in {document:#}"))
}

/// The same as [`field`], as an unsigned number.
///
/// # Errors
/// When there is no such field, or it is no unsigned number.
pub fn number(document: &Value, pointer: &str) -> Result<u64> {
    let value = field(document, pointer)?;
    let parsed = value.as_u64().or_else(|| value.as_str().and_then(|text| text.parse().ok()));
    parsed.with_context(|| format!("{pointer} is no number: {value}"))
}

/// The same as [`field`], as text.
///
/// # Errors
/// When there is no such field, or it is no text.
pub fn text(document: &Value, pointer: &str) -> Result<String> {
    let value = field(document, pointer)?;
    Ok(value.as_str().with_context(|| format!("{pointer} is no text: {value}"))?.to_owned())
}

/// Number of ready replicas in all services of an `iono status`.
#[must_use]
pub fn replicas_ready(status: &Value) -> u64 {
    let services = status.pointer("/services").or_else(|| status.pointer("/workload/services"));
    let services = services.and_then(Value::as_array).into_iter().flatten();
    services.filter_map(|service| service.get("ready").and_then(Value::as_u64)).sum()
}
