//! Commands in replicas. The engine's stream is read directly: the bytes of a terminal must not be parsed as
//! frames, and a half-close has to reach the process.

mod kill;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bollard::models::ExecConfig;
use bollard::query_parameters::ResizeExecOptionsBuilder;
use bytes::{Bytes, BytesMut};
use futures::stream::StreamExt;
use http_body_util::Full;
use hyper::client::conn::http1;
use hyper::upgrade::Upgraded;
use hyper::{Request, StatusCode, header};
use hyper_util::rt::TokioIo;
use iono_primitives::LeaseId;
use iono_runtime::{ExecInput, ExecOutput, ExecRequest, ExecSession, OutputKind, RuntimeError, TtySize};
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::net::UnixStream;
use tokio::sync::mpsc;
use tracing::Instrument as _;

use self::kill::KillSwitch;
use crate::engine::labels::Container;
use crate::engine::{Engine, to_runtime_error};

const CHUNK_BYTES: usize = 64 * 1024;
/// Chunks in flight in each direction.
const QUEUE_LENGTH: usize = 32;

/// How often, and at which interval, the engine is asked for a command's exit code: for 5 s.
const EXIT_CODE_ATTEMPTS: u32 = 250;
const EXIT_CODE_INTERVAL: Duration = Duration::from_millis(20);
/// The first byte of a frame with standard error.
const STDERR_FRAME: u8 = 2;

type RawStream = TokioIo<Upgraded>;

fn stream_error(error: impl std::fmt::Display) -> RuntimeError {
    RuntimeError::Unreachable(format!("the stream of a command broke: {error}"))
}

/// See [`iono_runtime::Runtime::exec`].
pub(crate) async fn exec(
    engine: &Arc<Engine>,
    lease: LeaseId,
    request: ExecRequest,
) -> Result<ExecSession, RuntimeError> {
    if request.command.is_empty() {
        return Err(RuntimeError::Refused("no command was given".to_owned()));
    }
    let container = engine.running_container(lease, &request.service, request.replica).await?;
    let span = tracing::info_span!("lease", id = lease.0);
    start(engine, &container, request.command, request.tty, request.user).instrument(span).await
}

/// Starts a command in a running container.
pub(crate) async fn start(
    engine: &Arc<Engine>,
    container: &Container,
    command: Vec<String>,
    tty: Option<TtySize>,
    user: Option<String>,
) -> Result<ExecSession, RuntimeError> {
    let kill_switch = KillSwitch::new(container, user.as_deref());
    let terminal_type = tty.map(|_| "TERM=xterm-256color".to_owned());
    let environment = terminal_type.into_iter().chain(kill_switch.variable());
    let config = ExecConfig {
        attach_stdin: Some(true),
        attach_stdout: Some(true),
        attach_stderr: Some(true),
        tty: Some(tty.is_some()),
        cmd: Some(command),
        user,
        env: Some(environment.collect()),
        ..Default::default()
    };
    let id = engine.docker()?.create_exec(&container.id, config).await.map_err(to_runtime_error)?.id;
    let raw = hijack(engine.socket(), &id, tty.is_some()).await?;
    let command = Command { engine: Arc::clone(engine), id, kill_switch };
    if let Some(size) = tty {
        command.resize(size).await;
    }
    let (reader, writer) = tokio::io::split(raw);
    let (input, inputs) = mpsc::channel(QUEUE_LENGTH);
    let (outputs, mut output) = mpsc::channel(QUEUE_LENGTH);
    tokio::spawn(command.run(reader, writer, tty.is_some(), inputs, outputs).in_current_span());
    // The stream owns the command: dropping it ends the command.
    let output = futures::stream::poll_fn(move |context| output.poll_recv(context));
    Ok(ExecSession { input, output: output.boxed() })
}

/// Starts the command and takes over its connection.
async fn hijack(socket: &Path, id: &str, tty: bool) -> Result<RawStream, RuntimeError> {
    let socket = UnixStream::connect(socket).await.map_err(stream_error)?;
    let (mut sender, connection) = http1::handshake(TokioIo::new(socket)).await.map_err(stream_error)?;
    tokio::spawn(async move {
        // The streams show how it ended.
        let _ = connection.with_upgrades().await;
    });
    let body = serde_json::json!({ "Detach": false, "Tty": tty }).to_string();
    let request = Request::post(format!("/exec/{id}/start"))
        .header(header::HOST, "docker")
        .header(header::CONTENT_TYPE, "application/json")
        .header(header::CONNECTION, "Upgrade")
        .header(header::UPGRADE, "tcp")
        .body(Full::new(Bytes::from(body)))
        .map_err(stream_error)?;
    let response = sender.send_request(request).await.map_err(stream_error)?;
    match response.status() {
        StatusCode::SWITCHING_PROTOCOLS => {
            hyper::upgrade::on(response).await.map(TokioIo::new).map_err(stream_error)
        }
        StatusCode::NOT_FOUND => Err(RuntimeError::NotFound("the replica is gone".to_owned())),
        status => {
            Err(RuntimeError::Refused(format!("the command was not started: the engine answered {status}")))
        }
    }
}

/// A command that was started.
struct Command {
    engine: Arc<Engine>,
    id: String,
    kill_switch: KillSwitch,
}

impl Command {
    /// Passes input and output until the command ends, and then sends its exit code. If the caller drops the
    /// output before that, the command is killed.
    async fn run(
        self,
        reader: ReadHalf<RawStream>,
        writer: WriteHalf<RawStream>,
        tty: bool,
        inputs: mpsc::Receiver<ExecInput>,
        outputs: mpsc::Sender<Result<ExecOutput, RuntimeError>>,
    ) {
        let reading = async {
            if tty { read_terminal(reader, &outputs).await } else { read_frames(reader, &outputs).await }
        };
        let ended = tokio::select! {
            ended = reading => ended,
            () = self.write(writer, inputs) => Ok(()),
            () = outputs.closed() => Ok(()),
        };
        // This is checked for every branch, since `reading` too ends when it cannot pass output on to the caller.
        if outputs.is_closed() {
            return self.kill_switch.kill(&self.engine, &self.id).await;
        }
        let last = match ended {
            Ok(()) => self.exit_code().await.map(ExecOutput::Exit),
            Err(error) => Err(stream_error(error)),
        };
        // The reader may be gone.
        let _ = outputs.send(last).await;
    }

    /// Forwards input. It never returns, so that output continues after the end of input.
    async fn write(&self, mut writer: WriteHalf<RawStream>, mut inputs: mpsc::Receiver<ExecInput>) {
        while let Some(input) = inputs.recv().await {
            let written = match input {
                ExecInput::Stdin(bytes) => writer.write_all(&bytes).await,
                ExecInput::Eof => writer.shutdown().await,
                ExecInput::Resize(size) => {
                    self.resize(size).await;
                    Ok(())
                }
            };
            if written.is_err() {
                // The process closed its input; it may still run.
                break;
            }
        }
        std::future::pending().await
    }

    async fn resize(&self, size: TtySize) {
        let options = ResizeExecOptionsBuilder::default().h(size.rows.into()).w(size.columns.into()).build();
        let Ok(docker) = self.engine.docker() else { return };
        if let Err(error) = docker.resize_exec(&self.id, options).await {
            tracing::debug!(%error, "a terminal was not resized");
        }
    }

    async fn exit_code(&self) -> Result<i64, RuntimeError> {
        // The stream ends a moment before the engine records the exit code.
        for _ in 0..EXIT_CODE_ATTEMPTS {
            let inspected = self.engine.docker()?.inspect_exec(&self.id).await.map_err(to_runtime_error)?;
            if let (Some(false), Some(code)) = (inspected.running, inspected.exit_code) {
                return Ok(code);
            }
            tokio::time::sleep(EXIT_CODE_INTERVAL).await;
        }
        Err(RuntimeError::Engine("the command's exit code is not known".to_owned()))
    }
}

type Outputs = mpsc::Sender<Result<ExecOutput, RuntimeError>>;

async fn read_terminal(mut reader: ReadHalf<RawStream>, outputs: &Outputs) -> std::io::Result<()> {
    loop {
        let mut buffer = BytesMut::with_capacity(CHUNK_BYTES);
        if reader.read_buf(&mut buffer).await? == 0 {
            return Ok(());
        }
        send(outputs, OutputKind::Stdout, buffer.freeze()).await?;
    }
}

/// The engine's frames: one byte for the stream, three unused, four of length.
async fn read_frames(mut reader: ReadHalf<RawStream>, outputs: &Outputs) -> std::io::Result<()> {
    loop {
        let mut head = [0; 8];
        match reader.read_exact(&mut head).await {
            Err(error) if error.kind() == std::io::ErrorKind::UnexpectedEof => return Ok(()),
            other => other?,
        };
        let kind = if head[0] == STDERR_FRAME { OutputKind::Stderr } else { OutputKind::Stdout };
        let mut left = u64::from(u32::from_be_bytes([head[4], head[5], head[6], head[7]]));
        while left > 0 {
            let mut buffer = BytesMut::with_capacity(CHUNK_BYTES);
            let read = (&mut reader).take(left).read_buf(&mut buffer).await?;
            if read == 0 {
                return Err(std::io::ErrorKind::UnexpectedEof.into());
            }
            left -= u64::try_from(read).unwrap_or(left);
            send(outputs, kind, buffer.freeze()).await?;
        }
    }
}

async fn send(outputs: &Outputs, kind: OutputKind, bytes: Bytes) -> std::io::Result<()> {
    outputs.send(Ok(ExecOutput::Output(kind, bytes))).await.map_err(std::io::Error::other)
}
