//! Scripts that the provider runs with the shell of a replica's image, where an engine has no call for a task.

use std::fs::File;

use async_trait::async_trait;
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _};

use crate::{ByteStream, ExecInput, ExecOutput, ExecSession, OutputKind, RuntimeError, UserIds};

/// Exit code of a script if its path does not exist.
pub(crate) const PATH_NOT_FOUND: i64 = 44;
/// Exit codes if the image lacks the shell or a program.
const COMMAND_NOT_FOUND: [i64; 2] = [126, 127];
/// Bytes that are kept of a script's output, and of its errors.
const MAX_OUTPUT_BYTES: usize = 64 << 10;
const MAX_ERROR_BYTES: usize = 1_000;

/// Prints the effective user and group of the service's process, each on a line.
///
/// That is process 1, unless its name, the first line of its `status`, shows an init process. The service's process is
/// then the one with the next lowest id; the search begins with the script's own, `$$`. In the lines `Uid:` and `Gid:`
/// of its `status`, the second number is the effective one.
const USER_IDS_SCRIPT: &str = r#"
read -r _ first < /proc/1/status
main=1
case $first in pause | docker-init)
  main=$$
  for folder in /proc/[0-9]*; do
    id=${folder#/proc/}
    [ "$id" -eq 1 ] || [ "$id" -gt "$main" ] || main=$id
  done
esac
while read -r key _ id _; do case $key in Uid: | Gid:) echo "$id"; esac; done < "/proc/$main/status"
"#;

/// The shell of one running replica.
#[async_trait]
pub trait ReplicaShell: Send + Sync {
    /// Starts a command as the container's user.
    ///
    /// # Errors
    /// [`RuntimeError::Refused`] when it cannot be started.
    async fn start(&self, command: Vec<String>) -> Result<ExecSession, RuntimeError>;

    /// Bytes that the replica may add below a folder, if it has a limit that its file system does not show.
    /// `real_folder` is the folder's path in the replica, with all symbolic links resolved.
    ///
    /// # Errors
    /// When the engine does not answer.
    async fn room(&self, real_folder: &str) -> Result<Option<u64>, RuntimeError>;

    /// Opens an existing file of the replica for writing by this process. `None` if only the replica can write it.
    /// `real_path` has no symbolic links. It comes from the replica, so an engine must not trust it.
    async fn open_on_host(&self, _real_path: &str) -> Option<File> {
        None
    }
}

/// The command that runs a script with these arguments.
#[must_use]
pub fn command(script: &str, arguments: &[&str]) -> Vec<String> {
    // The second `sh` becomes `$0`, so that the arguments begin at `$1`.
    ["/bin/sh", "-c", script, "sh"].iter().chain(arguments).map(|word| (*word).to_owned()).collect()
}

/// A script that has ended.
#[derive(Debug, Default)]
pub struct Finished {
    /// Its exit code.
    pub code: i64,
    /// The beginning of its output.
    pub out: String,
    /// The beginning of its error output.
    pub err: String,
}

impl Finished {
    /// Whether the image lacks the shell, or a program that the script needs.
    #[must_use]
    pub fn lacks_program(&self) -> bool {
        COMMAND_NOT_FOUND.contains(&self.code)
    }

    /// Converts the exit code of a script that copies to or from `path`.
    pub(crate) fn check(&self, path: &str) -> Result<(), RuntimeError> {
        let why = self.err.trim();
        match self.code {
            0 => Ok(()),
            PATH_NOT_FOUND => Err(RuntimeError::NotFound(format!("there is no `{path}` in the replica"))),
            _ if self.lacks_program() => {
                Err(RuntimeError::Refused(format!("copying takes `sh` and `tar` in the image here: {why}")))
            }
            _ if why.contains("No space left") => Err(RuntimeError::NoSpace(why.to_owned())),
            code => Err(RuntimeError::Refused(format!("the copy ended with code {code}: {why}"))),
        }
    }

    /// Takes an item of the script's output; returns whether it was the last.
    pub(crate) fn add(&mut self, output: ExecOutput) -> bool {
        let (text, limit, bytes) = match output {
            ExecOutput::Output(OutputKind::Stdout, bytes) => (&mut self.out, MAX_OUTPUT_BYTES, bytes),
            ExecOutput::Output(OutputKind::Stderr, bytes) => (&mut self.err, MAX_ERROR_BYTES, bytes),
            ExecOutput::Exit(code) => {
                self.code = code;
                return true;
            }
        };
        let room = limit.saturating_sub(text.len());
        text.push_str(&String::from_utf8_lossy(&bytes[..bytes.len().min(room)]));
        false
    }
}

pub(crate) fn connection_lost() -> RuntimeError {
    RuntimeError::Unreachable("the connection to a command in the replica broke".to_owned())
}

/// Runs a script without input to its end.
///
/// # Errors
/// When the engine fails. An image without a shell is no error: see [`Finished::lacks_program`].
pub async fn run(
    shell: &dyn ReplicaShell,
    script: &str,
    arguments: &[&str],
) -> Result<Finished, RuntimeError> {
    let no_input = futures::stream::empty::<Result<Bytes, _>>().boxed();
    match run_with_input(shell, script, arguments, no_input).await {
        // The engine could not start `/bin/sh`. That is reported as a shell would report a missing program.
        Err(RuntimeError::Refused(err)) => {
            Ok(Finished { code: COMMAND_NOT_FOUND[0], err, out: String::new() })
        }
        other => other,
    }
}

/// Runs a script to its end. If the input fails, the script sees its end, and that error is returned afterwards.
pub(crate) async fn run_with_input(
    shell: &dyn ReplicaShell,
    script: &str,
    arguments: &[&str],
    input: ByteStream,
) -> Result<Finished, RuntimeError> {
    let started = StartedScript::start(shell, script, arguments).await?;
    started.finish(input).await
}

/// A script that has been started, and has got no input yet.
pub(crate) struct StartedScript {
    session: ExecSession,
    /// What the script has printed so far, and its exit code once it has one.
    so_far: Finished,
    has_exited: bool,
}

impl StartedScript {
    pub(crate) async fn start(
        shell: &dyn ReplicaShell,
        script: &str,
        arguments: &[&str],
    ) -> Result<Self, RuntimeError> {
        let session = shell.start(command(script, arguments)).await?;
        Ok(Self { session, so_far: Finished::default(), has_exited: false })
    }

    /// Waits for the first line of the script's output; `None` if the script exits before, or prints too much for a line.
    pub(crate) async fn first_line(&mut self) -> Result<Option<String>, RuntimeError> {
        while !self.has_exited && self.so_far.out.len() < MAX_OUTPUT_BYTES {
            if let Some((line, _)) = self.so_far.out.split_once('\n') {
                return Ok(Some(line.to_owned()));
            }
            let item = self.session.output.try_next().await?.ok_or_else(connection_lost)?;
            self.has_exited = self.so_far.add(item);
        }
        Ok(None)
    }

    /// Gives the script its input, and waits for its end. The input is read only as long as the script runs.
    pub(crate) async fn finish(self, mut input: ByteStream) -> Result<Finished, RuntimeError> {
        let Self { session: ExecSession { input: stdin, mut output }, mut so_far, mut has_exited } = self;
        if has_exited {
            return Ok(so_far);
        }
        let mut input_error = None;
        let write = async {
            while let Some(piece) = input.next().await {
                let bytes = match piece {
                    Ok(bytes) => bytes,
                    Err(error) => {
                        input_error = Some(error);
                        break;
                    }
                };
                // A send fails when the script has ended; its exit code says why.
                if stdin.send(ExecInput::Stdin(bytes)).await.is_err() {
                    break;
                }
            }
            drop(stdin.send(ExecInput::Eof).await);
            // Only the end of the output ends the `select!` below.
            std::future::pending().await
        };
        let read = async {
            while !has_exited {
                let item = output.try_next().await?.ok_or_else(connection_lost)?;
                has_exited = so_far.add(item);
            }
            Ok::<(), RuntimeError>(())
        };
        tokio::select! {
            read = read => read?,
            () = write => {}
        }
        input_error.map_or(Ok(so_far), Err)
    }
}

/// User and group of the replica's process, which may differ from the image's: it can start as root and switch. `None`
/// without a shell.
///
/// # Errors
/// When the engine fails.
pub async fn process_user(shell: &dyn ReplicaShell) -> Result<Option<UserIds>, RuntimeError> {
    let finished = run(shell, USER_IDS_SCRIPT, &[]).await?;
    let mut ids = finished.out.split_whitespace().map(|id| id.parse().ok());
    let Some(uid) = ids.next().flatten() else { return Ok(None) };
    let Some(gid) = ids.next().flatten() else { return Ok(None) };
    Ok(Some(UserIds { uid, gid }))
}
