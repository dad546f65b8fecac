//! The tenant's own Docker. It is reached through the program `docker`, so its contexts, logins and builders apply.

mod export;
mod links;

use std::collections::VecDeque;
use std::fs::File;
use std::process::{ExitStatus, Stdio};

use futures::{Stream, StreamExt as _, stream};
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, BufReader};
use tokio::process::{Child, Command};
use tokio_util::io::SyncIoBridge;

pub(crate) use self::export::{BlobSizes, Configuration, Export, RecentExports};
pub(crate) use self::links::follow_links;

/// How many of Docker's last lines an error shows.
const SHOWN_LINES: usize = 40;
/// A longer line of Docker's output is split.
const MAX_LINE_BYTES: u64 = 1_000;

/// `docker` with these first arguments. It is stopped when its operation is dropped.
pub(crate) fn command(arguments: &[&str]) -> Command {
    let mut command = Command::new("docker");
    command.args(arguments).kill_on_drop(true);
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// Runs a command, and reports each line that it writes. `failure` begins the message of its error.
pub(crate) async fn run(command: Command, failure: &str, on_line: impl Fn(&str)) -> Result<()> {
    let mut child = spawn(command, failure)?;
    let mut lines = Box::pin(stream::select(lines_of(child.stdout.take()), lines_of(child.stderr.take())));
    let mut last_lines = VecDeque::new();
    while let Some(line) = lines.next().await {
        if line.is_empty() {
            continue;
        }
        on_line(&line);
        if last_lines.len() == SHOWN_LINES {
            last_lines.pop_front();
        }
        last_lines.push_back(line);
    }
    let status = child.wait().await.or_fail(ErrorKind::Setup, failure)?;
    check(status, failure, &Vec::from(last_lines).join("\n"))
}

/// What `docker image inspect` says of an image.
pub(crate) async fn inspect(image: &str) -> Result<Value> {
    let failure = format!("cannot find the image {image} on this machine");
    let child = spawn(command(&["image", "inspect", "--format", "{{json .}}", "--", image]), &failure)?;
    let output = child.wait_with_output().await.or_fail(ErrorKind::Setup, &failure)?;
    check(output.status, &failure, &String::from_utf8_lossy(&output.stderr))?;
    serde_json::from_slice(&output.stdout).or_fail(ErrorKind::Setup, &failure)
}

/// Copies an image, or its variant for a platform, into an empty file.
pub(crate) async fn export(image: &str, platform: Option<&str>, file: File) -> Result<Export> {
    let failure = "cannot read the image from Docker";
    let mut save = command(&["save"]);
    save.args(platform.map(|platform| format!("--platform={platform}")));
    save.args(["--", image]);
    let mut child = spawn(save, failure)?;
    let stdout = child.stdout.take().ok_or_else(|| Error::new(ErrorKind::Setup, failure))?;
    let archive = SyncIoBridge::new(stdout);
    let reading = tokio::task::spawn_blocking(move || Export::read(archive, file));
    let output = child.wait_with_output().await.or_fail(ErrorKind::Setup, failure)?;
    let read = reading.await.or_fail(ErrorKind::Failed, failure)?;
    // A failure on either side of the pipe makes the other side fail too, so both messages are shown.
    read.map_err(|error| {
        let message = format!("{failure}: {error}\n{}", String::from_utf8_lossy(&output.stderr));
        Error::new(ErrorKind::Setup, message.trim_end())
            .hint("`docker save` has to work for it, and IONO_HOME needs room for the unpacked image")
    })
}

fn spawn(mut command: Command, failure: &str) -> Result<Child> {
    command.spawn().or_hint(
        ErrorKind::Setup,
        format_args!("{failure}: `docker` does not start"),
        "install Docker, or use an image of a public registry",
    )
}

fn check(status: ExitStatus, failure: &str, output: &str) -> Result<()> {
    if status.success() {
        return Ok(());
    }
    Err(Error::new(ErrorKind::Setup, format!("{failure}; Docker says:\n{}", output.trim_end())))
}

/// The lines of a pipe, without control characters.
fn lines_of<P: AsyncRead + Unpin>(pipe: Option<P>) -> impl Stream<Item = String> {
    stream::unfold(pipe.map(BufReader::new), |reader| async move {
        let mut reader = reader?;
        let mut line = Vec::new();
        let count = (&mut reader).take(MAX_LINE_BYTES).read_until(b'\n', &mut line).await.ok()?;
        let text = String::from_utf8_lossy(&line).replace(char::is_control, "");
        (count > 0).then_some((text, Some(reader)))
    })
}
