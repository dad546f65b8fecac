//! Starts runners and small servers.

use std::assert_matches;
use std::net::SocketAddr;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use iono_runner_api::{
    CHUNK_BYTES, Call, CallResponse, Engine, Failure, File, Gate, Position, Runner, RunnerError, Setup,
    Status,
};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::net::TcpListener;
use tokio::process::{Child, Command};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tokio_util::task::AbortOnDropHandle;

/// 2023-11-14 22:13:20 UTC.
pub(crate) const TIME: u64 = 1_700_000_000;
pub(crate) const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// A running `function-runner`.
pub(crate) struct Node {
    pub(crate) runner: Runner,
    pub(crate) process: Child,
    pub(crate) data: TempDir,
    /// The values of the secrets A and B at the next restart.
    pub(crate) secrets: [&'static str; 2],
    address: SocketAddr,
    setup: Setup,
    options: &'static [&'static str],
    log: watch::Receiver<String>,
}

impl Node {
    /// With one second and 4 MiB.
    pub(crate) async fn start(engine: Engine) -> Self {
        Self::with(Setup { engine, seconds: 1, memory_mib: 4 }).await
    }

    pub(crate) async fn with(setup: Setup) -> Self {
        Self::with_options(setup, &[]).await
    }

    pub(crate) async fn with_options(setup: Setup, options: &'static [&'static str]) -> Self {
        let data = TempDir::new().unwrap();
        let secrets = ["1", "2"];
        let (process, address, log) = spawn(&setup, options, secrets, &data, "127.0.0.1:0").await;
        Self { runner: Runner::new(Arc::new(address)), process, data, secrets, address, setup, options, log }
    }

    pub(crate) async fn wasm(text: &str, seconds: u32) -> Self {
        let code = wat::parse_str(text).unwrap();
        let node = Self::with(Setup { engine: Engine::Wasm(describe(&code)), seconds, memory_mib: 4 }).await;
        node.upload(&code).await;
        node.ready().await;
        node
    }

    pub(crate) async fn database() -> Self {
        let node = Self::with(Setup { engine: Engine::Database, seconds: 10, memory_mib: 4 }).await;
        node.ready().await;
        node
    }

    /// Kills it, and starts it on the same address and data. The client stays.
    pub(crate) async fn restart(&mut self) {
        self.process.kill().await.unwrap();
        let (process, _, log) =
            spawn(&self.setup, self.options, self.secrets, &self.data, &self.address.to_string()).await;
        self.process = process;
        self.log = log;
    }

    /// The status once it is ready or has a problem.
    pub(crate) async fn settled(&self) -> Status {
        let settled = async {
            loop {
                match self.runner.status().await.unwrap() {
                    status if status.is_ready || status.problem.is_some() => return status,
                    _ => sleep(Duration::from_millis(10)).await,
                }
            }
        };
        timeout(TEST_TIMEOUT, settled).await.unwrap()
    }

    pub(crate) async fn ready(&self) -> Status {
        let status = self.settled().await;
        assert_eq!(status.problem, None);
        status
    }

    /// Waits for a text in the log, and returns the rest of its line.
    pub(crate) async fn logged(&self, text: &str) -> String {
        let mut log = self.log.clone();
        let is_found = timeout(TEST_TIMEOUT, log.wait_for(|log| log.contains(text))).await.is_ok();
        let log = self.log();
        assert!(is_found, "{text} is not in {log}");
        log.split_once(text).unwrap().1.lines().next().unwrap().into()
    }

    pub(crate) fn log(&self) -> String {
        self.log.borrow().clone()
    }

    pub(crate) async fn upload(&self, content: &[u8]) {
        let file = describe(content);
        let mut offset = 0;
        for chunk in content.chunks(CHUNK_BYTES) {
            offset = self.runner.put_chunk(&file, offset, Bytes::copy_from_slice(chunk)).await.unwrap();
        }
        assert_eq!(offset, file.bytes);
    }

    pub(crate) fn relay(&self, gate: impl Gate + 'static) -> AbortOnDropHandle<()> {
        let runner = self.runner.clone();
        AbortOnDropHandle::new(tokio::spawn(async move { runner.relay(Arc::new(gate)).await }))
    }

    pub(crate) async fn answer(&self, input: impl AsRef<[u8]>) -> CallResponse {
        self.runner.call(&call(input)).await.unwrap()
    }

    pub(crate) async fn output(&self, input: impl AsRef<[u8]>) -> Result<Vec<u8>, Failure> {
        self.answer(input).await.output
    }

    /// Sends the next write.
    pub(crate) async fn write(&self, sql: impl AsRef<[u8]>) -> Result<Value, Failure> {
        let count = self.count().await + 1;
        let output = self.runner.call(&write(count, sql)).await.unwrap().output;
        assert_eq!(self.runner.status().await.unwrap().position, position(count));
        output.map(|output| serde_json::from_slice(&output).unwrap())
    }

    pub(crate) async fn count(&self) -> u64 {
        self.runner.status().await.unwrap().position.count
    }

    /// The rows of a query at the latest position.
    pub(crate) async fn rows(&self, sql: &str) -> Value {
        let output = self.output(json!({ "at": self.count().await, "sql": sql }).to_string()).await.unwrap();
        serde_json::from_slice::<Value>(&output).unwrap()["rows"].take()
    }
}

async fn spawn(
    setup: &Setup,
    options: &[&str],
    [secret_a, secret_b]: [&str; 2],
    data: &TempDir,
    listen: &str,
) -> (Child, SocketAddr, watch::Receiver<String>) {
    let mut process = Command::new(env!("CARGO_BIN_EXE_function-runner"))
        .args([
            "--setup",
            &serde_json::to_string(setup).unwrap(),
            "--listen",
            listen,
            "--proxy",
            "127.0.0.1:0",
        ])
        .args(options)
        .arg("--data")
        .arg(data.path())
        .envs([("IONO_SECRET_B", secret_b), ("IONO_SECRET_A", secret_a), ("TZ", "XXX-9")])
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(process.stdout.take().unwrap()).lines();
    let first = lines.next_line().await.unwrap().unwrap();
    let (sender, log) = watch::channel(String::new());
    tokio::spawn(async move {
        while let Ok(Some(line)) = lines.next_line().await {
            sender.send_modify(|log| log.extend([&line, "\n"]));
        }
    });
    (process, first.strip_prefix("listening on ").unwrap().parse().unwrap(), log)
}

pub(crate) fn describe(content: &[u8]) -> File {
    File { hash: blake3::hash(content).to_string(), bytes: content.len() as u64 }
}

pub(crate) fn call(input: impl AsRef<[u8]>) -> Call {
    Call { id: [7; 32], time: TIME, input: input.as_ref().into(), max_output: 8_192, write: None }
}

pub(crate) fn position(count: u64) -> Position {
    Position { count, hash: blake3::hash(&count.to_le_bytes()).into(), block: 100 + count }
}

pub(crate) fn write(count: u64, sql: impl AsRef<[u8]>) -> Call {
    Call { write: Some(position(count)), ..call(sql) }
}

#[track_caller]
pub(crate) fn assert_refused<T: std::fmt::Debug>(result: Result<T, RunnerError>, part: &str) {
    assert_matches!(&result, Err(RunnerError::Refused(text)) if text.contains(part));
}

#[track_caller]
pub(crate) fn assert_error<T: std::fmt::Debug>(output: Result<T, Failure>, part: &str) {
    assert_matches!(&output, Err(Failure::Error(text)) if text.contains(part), "{part}: {output:?}");
}

/// Serves on a free port until the handle is dropped.
pub(crate) async fn serve(router: axum::Router) -> (String, AbortOnDropHandle<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    (address, AbortOnDropHandle::new(tokio::spawn(async { axum::serve(listener, router).await.unwrap() })))
}

/// The text of a guest in this folder.
pub(crate) fn guest(name: &str) -> String {
    std::fs::read_to_string(format!("tests/runner/{name}.wat")).unwrap()
}
