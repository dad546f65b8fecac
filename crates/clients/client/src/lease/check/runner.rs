//! A program in a service: copied there with its libraries, so that any image will do.

use std::path::Path;
use std::time::Duration;

use futures::StreamExt as _;
use iono_error::{Error, ErrorContext, ErrorKind, Result};
use iono_lease_api::{FilePath, ShellInput, ShellOutput, ShellRequest, ShellSession};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader, DuplexStream, ReadHalf};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

use super::local_program::{LOADER_PREFIX, LocalProgram};
use crate::lease::Lease;
use crate::lease::replica::start_command;
use crate::remote::Permission;

/// MiB that the program and its libraries need at most.
pub(super) const MAX_PROGRAM_MIB: u32 = 64;
/// Where the program gets a folder of its own, in which it tests the disk as well.
const FOLDER: &str = "/tmp";
/// How long the program may take to remove its files at the end.
const END_TIMEOUT: Duration = Duration::from_secs(20);
const PIPE_SIZE: usize = 64 << 10;
/// Bytes of input in one message.
const INPUT_SIZE: usize = 16 << 10;
/// Bytes of error output that are kept.
const MAX_ERRORS: usize = 1_000;

/// The running program.
pub(super) struct Runner {
    /// The program's standard input and output.
    pub(super) stream: BufReader<DuplexStream>,
    errors: JoinHandle<String>,
}

/// A program that is in a service.
pub(super) struct CopiedProgram {
    /// The program's folder in the service.
    pub(super) folder: String,
    /// What starts the program.
    request: ShellRequest,
}

impl CopiedProgram {
    /// Copies a program of this machine into a replica.
    pub(super) async fn copy(
        lease: &Lease,
        service: &str,
        replica: u32,
        program: &LocalProgram,
    ) -> Result<Self> {
        let folder = tempfile::tempdir().or_fail(ErrorKind::Failed, "cannot create a temporary folder")?;
        let libraries = gather(program, folder.path())
            .or_fail(ErrorKind::Failed, format_args!("cannot copy {}", program.path.display()))?;
        let path = format!("{FOLDER}/ionosphere-check-{:08x}", rand::random::<u32>());
        let to = FilePath { service: service.to_owned(), replica: Some(replica), path };
        lease.upload(folder.path(), &to).await?;
        let command = command(&to.path, program.name, &libraries);
        let request = ShellRequest { service: to.service, replica: Some(replica), command, tty: None };
        Ok(Self { folder: to.path, request })
    }

    /// Starts the program with further arguments.
    pub(super) async fn start(&self, lease: &Lease, arguments: &[&str]) -> Result<Runner> {
        let mut request = self.request.clone();
        request.command.extend(arguments.iter().map(|argument| (*argument).to_owned()));
        let remote = lease.connect(Permission::Write).await?;
        let session = start_command(&remote, &request, None, "the copied program did not start").await?;
        let (near, far) = tokio::io::duplex(PIPE_SIZE);
        Ok(Runner { stream: BufReader::new(near), errors: tokio::spawn(forward(session, far)) })
    }
}

impl Runner {
    /// Ends the program, which removes its files, and returns its error output.
    pub(super) async fn finish(mut self) -> String {
        // If it has ended already, there is nothing to close.
        let _ = self.stream.shutdown().await;
        let errors = tokio::time::timeout(END_TIMEOUT, self.errors).await;
        errors.ok().and_then(Result::ok).unwrap_or_default()
    }
}

/// Copies a program and its libraries to a folder, and returns the libraries' names.
fn gather(program: &LocalProgram, folder: &Path) -> std::io::Result<Vec<String>> {
    std::fs::copy(&program.path, folder.join(program.name))?;
    let mut names = Vec::new();
    for library in &program.libraries {
        let name = library.file_name().unwrap_or_default();
        std::fs::copy(library, folder.join(name))?;
        names.push(name.to_string_lossy().into_owned());
    }
    Ok(names)
}

/// Starts the program with its own loader, since the image may have none or another one.
fn command(folder: &str, name: &str, libraries: &[String]) -> Vec<String> {
    let loader = libraries.iter().find(|name| name.starts_with(LOADER_PREFIX));
    let loader =
        loader.map(|loader| [&format!("{folder}/{loader}"), "--library-path", folder].map(str::to_owned));
    let program = format!("{folder}/{name}");
    let program = [&program, "--stdin", "--remove", folder].map(str::to_owned);
    loader.into_iter().flatten().chain(program).collect()
}

/// Connects a command with a stream, until it ends. Returns its error output.
async fn forward(mut session: ShellSession<Error>, stream: DuplexStream) -> String {
    let (reader, mut writer) = tokio::io::split(stream);
    let input = tokio::spawn(forward_input(session.input, reader));
    let mut errors = String::new();
    while let Some(output) = session.output.next().await {
        match output {
            Ok(ShellOutput::Stdout(bytes)) => {
                // If nobody reads any more, the loop still goes on until the command has ended.
                let _ = writer.write_all(&bytes).await;
            }
            Ok(ShellOutput::Stderr(bytes)) if errors.len() < MAX_ERRORS => {
                errors.push_str(&String::from_utf8_lossy(&bytes[..bytes.len().min(MAX_ERRORS)]));
            }
            Ok(ShellOutput::Stderr(_)) => {}
            Ok(ShellOutput::Exit(_)) => break,
            Err(error) => {
                errors = error.to_string();
                break;
            }
        }
    }
    input.abort();
    // The reader sees the end; if it has gone, nobody waits.
    let _ = writer.shutdown().await;
    errors
}

async fn forward_input(input: mpsc::Sender<ShellInput>, mut reader: ReadHalf<DuplexStream>) {
    let mut buffer = vec![0; INPUT_SIZE];
    while let Ok(count @ 1..) = reader.read(&mut buffer).await {
        if input.send(ShellInput::Stdin(buffer[..count].to_vec().into())).await.is_err() {
            return;
        }
    }
    // An error means that the command has ended.
    let _ = input.send(ShellInput::Eof).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_program_brings_its_loader_along() {
        let libraries = ["libc.so.6", "ld-linux-x86-64.so.2"].map(str::to_owned);
        let with_loader = command("/tmp/x", "slark-runner", &libraries).join(" ");
        assert_eq!(
            with_loader,
            "/tmp/x/ld-linux-x86-64.so.2 --library-path /tmp/x /tmp/x/slark-runner --stdin --remove /tmp/x"
        );
        assert_eq!(command("/tmp/x", "slark-runner", &[])[0], "/tmp/x/slark-runner");
    }
}
