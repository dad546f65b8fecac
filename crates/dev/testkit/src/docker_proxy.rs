//! A socket in front of the machine's Docker engine, with faults that a test switches on and off.

use std::collections::HashSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, Result};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};

const ENGINE_SOCKET: &str = "/var/run/docker.sock";

/// A way in which the engine fails. Running containers notice none of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DockerFault {
    /// Every connection is dropped.
    Down,
    /// New requests get no answer until the fault ends.
    Hangs,
    /// Requests whose path ends like this, such as `/networks/create`, fail with "input/output error".
    FailsAt(&'static str),
    /// No container can be created, since there is "no space left on device".
    DiskFull,
    /// No container starts: "OCI runtime create failed".
    CannotStart,
    /// No container with one of NVIDIA's cards starts: "driver/library version mismatch".
    DriverMismatch,
    /// No container's size can be measured.
    CannotMeasure,
    /// Only a paused container's size can be measured, as if its files came and went all the time.
    FilesChurn,
}

/// The proxy. It takes NVIDIA's cards out of the containers that it creates, so that they start on any machine.
pub struct DockerProxy {
    folder: tempfile::TempDir,
    state: Arc<State>,
    task: JoinHandle<()>,
}

struct State {
    fault: watch::Sender<Option<DockerFault>>,
    /// Fields that replace those of the engine's `/info`.
    info: Mutex<serde_json::Map<String, Value>>,
    /// The bodies of the requests to create a container.
    creations: Mutex<Vec<Value>>,
    /// Ids of the containers for which cards were requested.
    with_cards: Mutex<HashSet<String>>,
    /// The containers that were paused through this proxy, for [`DockerFault::FilesChurn`].
    paused: Mutex<HashSet<String>>,
}

impl DockerProxy {
    /// Starts a proxy without a fault.
    ///
    /// # Errors
    /// When its socket cannot be made.
    pub fn start() -> Result<Self> {
        let folder = tempfile::tempdir()?;
        let listener = UnixListener::bind(socket_in(folder.path()))?;
        let state = Arc::new(State {
            fault: watch::Sender::new(None),
            info: Mutex::default(),
            creations: Mutex::default(),
            with_cards: Mutex::default(),
            paused: Mutex::default(),
        });
        let task = tokio::spawn(accept(listener, Arc::clone(&state)));
        Ok(Self { folder, state, task })
    }

    /// The value for `runtime.docker`.
    #[must_use]
    pub fn socket(&self) -> PathBuf {
        socket_in(self.folder.path())
    }

    /// Fails in this way from now on.
    pub fn fail(&self, fault: DockerFault) {
        self.state.fault.send_replace(Some(fault));
    }

    /// Ends the fault.
    pub fn repair(&self) {
        self.state.fault.send_replace(None);
    }

    /// Replaces a field of what the engine says about itself.
    pub fn set_info(&self, field: &str, value: Value) {
        self.state.info.lock().insert(field.to_owned(), value);
    }

    /// Lets the engine claim that it has NVIDIA's runtime.
    pub fn add_nvidia_runtime(&self) {
        self.set_info(
            "Runtimes",
            json!({"runc": {"path": "runc"}, "nvidia": {"path": "nvidia-container-runtime"}}),
        );
    }

    /// The bodies of all requests to create a container, as they were sent.
    #[must_use]
    pub fn creations(&self) -> Vec<Value> {
        self.state.creations.lock().clone()
    }
}

impl Drop for DockerProxy {
    fn drop(&mut self) {
        self.task.abort();
    }
}

fn socket_in(folder: &Path) -> PathBuf {
    folder.join("docker.sock")
}

async fn accept(listener: UnixListener, state: Arc<State>) {
    let mut connections = JoinSet::new();
    while let Ok((client, _)) = listener.accept().await {
        while connections.try_join_next().is_some() {}
        let state = Arc::clone(&state);
        connections.spawn(async move {
            let mut fault = state.fault.subscribe();
            tokio::select! {
                biased;
                _ = fault.wait_for(|fault| *fault == Some(DockerFault::Down)) => {}
                _ = state.serve(BufReader::new(client)) => {}
            }
        });
    }
}

impl State {
    /// Serves one request. The runtime's client opens a connection for each.
    async fn serve(&self, mut client: BufReader<UnixStream>) -> Result<()> {
        let head = Head::read(&mut client).await?;
        self.fault.subscribe().wait_for(|fault| *fault != Some(DockerFault::Hangs)).await?;
        if let Some(message) = self.refusal(&head) {
            // Unread input would reset the connection before the client has the answer.
            head.read_body(&mut client).await?;
            return DockerResponse::failure(message).send(&mut client).await;
        }
        if head.path().ends_with("/containers/create") {
            let body = head.read_body(&mut client).await?;
            let answer = self.create(&head, serde_json::from_slice(&body)?).await?;
            return answer.send(&mut client).await;
        }
        if head.path().ends_with("/info") {
            let mut answer = DockerResponse::of_engine("GET", head.target(), "").await?;
            answer.body.as_object_mut().context("no object")?.extend(self.info.lock().clone());
            return answer.send(&mut client).await;
        }

        // All other requests go to the engine unchanged. Pauses are only noted.
        if head.path().ends_with("/pause") {
            self.paused.lock().insert(head.container().to_owned());
        } else if head.path().ends_with("/unpause") {
            self.paused.lock().remove(head.container());
        }
        let mut engine = UnixStream::connect(ENGINE_SOCKET).await?;
        engine.write_all(head.0.as_bytes()).await?;
        tokio::io::copy_bidirectional(&mut client, &mut engine).await?;
        Ok(())
    }

    /// Records a request to create a container, and sends it to the engine without its cards.
    async fn create(&self, head: &Head, mut body: Value) -> Result<DockerResponse> {
        self.creations.lock().push(body.clone());
        let cards = body["HostConfig"]["DeviceRequests"].take();
        let answer = DockerResponse::of_engine("POST", head.target(), &body.to_string()).await?;
        if !cards.is_null() {
            self.with_cards.lock().extend(answer.body["Id"].as_str().map(str::to_owned));
        }
        Ok(answer)
    }

    /// The engine's message, if the present fault hits this request.
    fn refusal(&self, head: &Head) -> Option<&'static str> {
        let container = head.container();
        let starts = !container.is_empty() && head.path().ends_with("start");
        let measures = head.target().contains("size=true");
        let fault = (*self.fault.borrow())?;
        match fault {
            DockerFault::FailsAt(end) if head.path().ends_with(end) => Some("input/output error"),
            DockerFault::DiskFull if head.path().ends_with("/containers/create") => {
                Some("mkdir /var/lib/docker/overlay2/init: no space left on device")
            }
            DockerFault::CannotStart if starts => {
                Some("OCI runtime create failed: runc did not terminate successfully")
            }
            DockerFault::DriverMismatch if starts && self.with_cards.lock().contains(container) => Some(
                "nvidia-container-cli: initialization error: nvml error: driver/library version mismatch",
            ),
            DockerFault::CannotMeasure if measures => Some("snapshotter.Usage failed: input/output error"),
            DockerFault::FilesChurn if measures && !self.paused.lock().contains(container) => {
                Some("snapshotter.Usage failed: lstat fs/tmp/gone: no such file or directory")
            }
            _ => None,
        }
    }
}

/// The first line and the headers of a request.
struct Head(String);

impl Head {
    async fn read(client: &mut BufReader<UnixStream>) -> io::Result<Self> {
        let mut text = String::new();
        while !text.ends_with("\r\n\r\n") {
            if client.read_line(&mut text).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        Ok(Self(text))
    }

    /// The path with the query.
    fn target(&self) -> &str {
        self.0.split(' ').nth(1).unwrap_or_default()
    }

    fn path(&self) -> &str {
        self.target().split('?').next().unwrap_or_default()
    }

    /// The container that the path names; empty if there is none.
    fn container(&self) -> &str {
        self.path().split('/').skip_while(|part| *part != "containers").nth(1).unwrap_or_default()
    }

    async fn read_body(&self, client: &mut BufReader<UnixStream>) -> io::Result<Vec<u8>> {
        let mut body = vec![0; self.content_length().unwrap_or(0)];
        client.read_exact(&mut body).await?;
        Ok(body)
    }

    fn content_length(&self) -> Option<usize> {
        self.0.to_lowercase().lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok())
    }
}

struct DockerResponse {
    status: u16,
    body: Value,
}

impl DockerResponse {
    fn failure(message: &str) -> Self {
        Self { status: 500, body: json!({"message": message}) }
    }

    /// Asks in HTTP/1.0, whose answers come in one piece and end with the connection.
    async fn of_engine(method: &str, target: &str, body: &str) -> Result<Self> {
        let mut engine = UnixStream::connect(ENGINE_SOCKET).await?;
        engine.write_all(message(&format!("{method} {target} HTTP/1.0"), body).as_bytes()).await?;
        let mut text = String::new();
        engine.read_to_string(&mut text).await?;
        let (head, body) = text.split_once("\r\n\r\n").context("an answer without a body")?;
        let status = head.split(' ').nth(1).context("an answer without a status")?.parse()?;
        Ok(Self { status, body: serde_json::from_str(body)? })
    }

    async fn send(self, client: &mut BufReader<UnixStream>) -> Result<()> {
        let text = message(&format!("HTTP/1.1 {} Answer", self.status), &self.body.to_string());
        Ok(client.write_all(text.as_bytes()).await?)
    }
}

fn message(first_line: &str, json: &str) -> String {
    let headers =
        format!("Content-Type: application/json\r\nContent-Length: {}\r\nConnection: close", json.len());
    format!("{first_line}\r\n{headers}\r\n\r\n{json}")
}
