//! Finds and runs the other programs of a devnet.

use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use tokio::process::Command;

/// The mode bits of which any allows execution.
const EXECUTABLE: u32 = 0o111;

/// Something that a devnet needs and this machine lacks.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Missing {
    pub(crate) what: String,
    /// How to get what is missing.
    pub(crate) remedy: String,
}

/// Finds a program. Looks beside the running program first, since what is installed there has the same release, and
/// then on the `PATH`.
pub(crate) fn find(name: &str) -> Option<PathBuf> {
    let own_folder = std::env::current_exe().ok().and_then(|program| program.parent().map(Path::to_owned));
    let search_path = std::env::var_os("PATH").unwrap_or_default();
    find_in(own_folder.into_iter().chain(std::env::split_paths(&search_path)), name)
}

/// The absolute path of a program in the first of these folders that has it.
pub(crate) fn find_in(folders: impl IntoIterator<Item = PathBuf>, name: &str) -> Option<PathBuf> {
    let found = folders.into_iter().map(|folder| folder.join(name)).find(|path| is_executable(path))?;
    std::path::absolute(found).ok()
}

fn is_executable(path: &Path) -> bool {
    path.metadata().is_ok_and(|file| file.is_file() && file.permissions().mode() & EXECUTABLE != 0)
}

/// Prepares a run of an installed program. It does not get the variables by which a user configures a real provider or
/// matchmaker on this machine.
pub(crate) fn command(name: &str) -> Result<Command> {
    let Some(program) = find(name) else {
        return Err(Error::new(
            ErrorKind::Setup,
            format!("`{name}` is neither beside `iono` nor on the PATH"),
        )
        .hint(
            "a running devnet keeps the PATH of its start: after installing, run `iono devnet stop` first",
        ));
    };
    let mut command = Command::new(program);
    for (variable, _) in std::env::vars_os() {
        if variable.as_encoded_bytes().starts_with(b"IONO_") {
            command.env_remove(variable);
        }
    }
    command.stdin(Stdio::null()).kill_on_drop(true);
    Ok(command)
}

/// Runs a command to its end and returns its standard output. If it fails, the error has its standard error.
pub(crate) async fn output(command: &mut Command, description: &str) -> Result<String> {
    let output =
        command.output().await.or_fail(ErrorKind::Setup, format_args!("cannot run `{description}`"))?;
    if !output.status.success() {
        let reason = String::from_utf8_lossy(&output.stderr);
        return Err(Error::new(ErrorKind::Setup, format!("`{description}` failed: {}", reason.trim())));
    }
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
