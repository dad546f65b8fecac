//! `function-runner`, and a function's container, as processes of this machine.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::Address;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_function_protocol::definition::{Code, Definition};
use iono_runner_api::wire::parse_listening_line;
use iono_runner_api::{CHUNK_BYTES, Call, Engine, HostGate, Outcome, Runner, SECRET_PREFIX, Setup};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::process::{Child, ChildStdout, Command};
use tokio::task::JoinSet;

use crate::manifest::Secrets;
use crate::nodes::read_chunk;
use crate::project::Project;

const PROGRAM: &str = "function-runner";
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long a container has until it answers.
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// A runner that is ready. It ends when this is dropped.
pub struct LocalRunner {
    /// The client that sends calls to the runner.
    pub runner: Runner,
    _tasks: JoinSet<()>,
    gate: Arc<HostGate>,
    _process: Child,
    _container: Option<Container>,
    data: tempfile::TempDir,
}

impl LocalRunner {
    /// Starts a runner for a project. It ends an `earlier` runner of the same project, and takes over its compiled
    /// code.
    pub(super) async fn start(
        project: &Project,
        definition: &Definition,
        secrets: &Secrets,
        requests_per_minute: Option<u32>,
        earlier: Option<Self>,
    ) -> Result<Self> {
        let data = match earlier.map(|earlier| earlier.data) {
            Some(compiled) if matches!(definition.code, Code::Wasm(_)) => compiled,
            _ => tempfile::tempdir().or_fail(ErrorKind::Failed, "cannot make a temporary folder")?,
        };
        let mut setup = definition.setup();
        let mut container = None;
        if let Code::Container { image, port } = &definition.code {
            let (started, address) = Container::start(image, *port, secrets).await?;
            setup.engine = Engine::Container(address);
            container = Some(started);
        }
        let mut process = spawn(&setup, &data, secrets)?;
        let mut log = BufReader::new(process.stdout.take().expect("it is piped"));
        let address = read_address(&mut log).await.ok_or_else(|| {
            Error::new(ErrorKind::Setup, format!("{PROGRAM} did not start")).hint("its output is above")
        })?;
        let runner = Runner::new(Arc::new(address));
        // This is the owner's own machine, so every declared host is reached, also a private one.
        let gate =
            Arc::new(HostGate::new(definition.hosts.clone(), requests_per_minute, definition.hosts.clone()));
        let relay_gate = gate.clone();
        let relay = runner.clone();
        let mut tasks = JoinSet::new();
        tasks.spawn(async move { relay.relay(relay_gate).await });
        tasks.spawn(async move { drop(tokio::io::copy(&mut log, &mut tokio::io::stderr()).await) });
        load(&runner, definition, project.paths()).await?;
        Ok(Self { runner, _tasks: tasks, gate, _process: process, _container: container, data })
    }

    /// Runs a call as one node would.
    pub(super) async fn run(&self, definition: &Definition, caller: Address, call: &Call) -> Result<Outcome> {
        // Each node has a limit of its own, although runs share this runner.
        self.gate.reset();
        let outcome = definition.run(&self.runner, caller, call).await;
        outcome.or_fail(ErrorKind::Workload, "the runner does not answer")
    }
}

/// Reads the runner's address from the first line of its log.
async fn read_address(log: &mut BufReader<ChildStdout>) -> Option<SocketAddr> {
    let mut line = String::new();
    log.read_line(&mut line).await.ok()?;
    parse_listening_line(&line)
}

/// The runner that the environment names, or else the one beside this program, or else the one in `PATH`.
fn program() -> PathBuf {
    if let Some(named) = std::env::var_os("IONO_FUNCTION_RUNNER") {
        return named.into();
    }
    let beside = std::env::current_exe().ok().map(|own| own.with_file_name(PROGRAM));
    beside.filter(|file| file.exists()).unwrap_or_else(|| PROGRAM.into())
}

fn spawn(setup: &Setup, data: &tempfile::TempDir, secrets: &Secrets) -> Result<Child> {
    let mut command = Command::new(program());
    command.arg("--setup").arg(serde_json::to_string(setup).expect("plain data always becomes JSON"));
    command.args(["--listen", "127.0.0.1:0", "--proxy", "127.0.0.1:0", "--data"]).arg(data.path());
    command.envs(secrets.iter().map(|(name, value)| (format!("{SECRET_PREFIX}{name}"), value.expose())));
    command.stdin(Stdio::null()).stdout(Stdio::piped()).kill_on_drop(true).spawn().or_hint(
        ErrorKind::Setup,
        format_args!("cannot start {PROGRAM}"),
        "install the package ionosphere-function-runner; from the source, `cargo install --git URL iono-function-runner` builds it",
    )
}

/// Sends the files, and waits until the code is compiled.
async fn load(runner: &Runner, definition: &Definition, paths: Vec<PathBuf>) -> Result<()> {
    for (file, path) in definition.files().iter().zip(paths) {
        let unread = format!("cannot read {}", path.display());
        let mut source = tokio::fs::File::open(&path).await.or_fail(ErrorKind::Manifest, &unread)?;
        for offset in (0..file.bytes).step_by(CHUNK_BYTES) {
            let chunk = read_chunk(&mut source, offset).await.or_fail(ErrorKind::Manifest, &unread)?;
            runner
                .put_chunk(file, offset, chunk.into())
                .await
                .or_fail(ErrorKind::Workload, "the runner fails")?;
        }
    }
    loop {
        let status = runner.status().await.or_fail(ErrorKind::Workload, "the runner does not answer")?;
        match status.problem {
            Some(problem) => {
                return Err(Error::new(ErrorKind::Workload, format!("the code cannot run: {problem}")));
            }
            None if status.is_ready => return Ok(()),
            None => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
}

/// The id of a container in Docker, which is removed when this is dropped.
struct Container(String);

impl Container {
    /// Starts a container, and returns it with its address once it answers.
    async fn start(image: &str, port: u16, secrets: &Secrets) -> Result<(Self, String)> {
        let mut run = Command::new("docker");
        run.args(["run", "--detach", "--publish", &format!("127.0.0.1::{port}")]);
        for (name, value) in secrets {
            run.args(["--env", name]).env(name, value.expose());
        }
        let container = Self(docker(run.args(["--", image])).await?);
        let address =
            docker(Command::new("docker").args(["port", &container.0, &format!("{port}/tcp")])).await?;
        // Docker's proxy accepts connections before the container listens.
        let answers = async || {
            let mut stream = TcpStream::connect(&address).await?;
            stream.write_all(b"OPTIONS / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").await?;
            stream.read_u8().await
        };
        let wait = async {
            while answers().await.is_err() {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        };
        let silent = format!("the container does not answer on port {port}");
        tokio::time::timeout(START_TIMEOUT, wait).await.or_hint(
            ErrorKind::Workload,
            silent,
            "`port` names another",
        )?;
        Ok((container, address))
    }
}

impl Drop for Container {
    fn drop(&mut self) {
        drop(std::process::Command::new("docker").args(["rm", "--force", &self.0]).output());
    }
}

async fn docker(command: &mut Command) -> Result<String> {
    let output = command.output().await.or_hint(
        ErrorKind::Setup,
        "cannot run docker",
        "trying a container needs it",
    )?;
    if !output.status.success() {
        let why = format!("docker failed: {}", String::from_utf8_lossy(&output.stderr).trim());
        return Err(Error::new(ErrorKind::Workload, why));
    }
    Ok(String::from_utf8_lossy(&output.stdout).lines().next().unwrap_or_default().to_owned())
}
