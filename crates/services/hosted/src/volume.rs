//! The service's folder in a host's volume, through the lease API.

use std::path::Path;
use std::time::Duration;

use futures::TryStreamExt as _;
use iono_client::lease::{FilePath, Replica, ShellOutput};
use iono_client::{Error, ErrorContext as _, ErrorKind, Lease, Result};
use iono_private_files::MAX_FILE;
use tokio::sync::OnceCell;

use crate::manifest::{FOLDER, SERVICE};

/// Prints the container's time on a line of its own, and then the file if it exists.
const READ_SCRIPT: &str = r#"date +%s && if [ -e "$1" ]; then cat "$1"; fi"#;
const COMMAND_TIMEOUT: Duration = Duration::from_secs(30);
/// The host's only container. Without its number, a provider would refuse requests while the gateway does not listen.
const CONTAINER: Option<u32> = Some(0);

pub(crate) struct Volume {
    lease: Lease,
    /// The host's container, once it was looked up. A command that waits reads the status several times a second, and
    /// this spares it the chain.
    container: OnceCell<Replica>,
}

/// What a file held at one moment.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Reading {
    /// Unix seconds by the host's clock, which may differ from this machine's.
    pub(crate) host_time: u64,
    /// The file's content; `None` if there is no such file.
    pub(crate) content: Option<Vec<u8>>,
}

impl Volume {
    pub(crate) fn of(lease: Lease) -> Self {
        Self { lease, container: OnceCell::new() }
    }

    pub(crate) async fn read(&self, name: &str) -> Result<Reading> {
        let printed = self.run(&["sh", "-c", READ_SCRIPT, "sh", &format!("{FOLDER}/{name}")]).await?;
        parse_reading(&printed).ok_or_else(|| unreadable("date"))
    }

    pub(crate) async fn free_bytes(&self) -> Result<u64> {
        let printed = self.run(&["df", "-kP", FOLDER]).await?;
        parse_free_bytes(&String::from_utf8_lossy(&printed)).ok_or_else(|| unreadable("df"))
    }

    /// What a command in the container prints.
    async fn run(&self, command: &[&str]) -> Result<Vec<u8>> {
        let printed = tokio::time::timeout(COMMAND_TIMEOUT, self.run_without_limit(command)).await;
        printed.map_err(|_| Error::new(ErrorKind::Provider, "its provider does not answer"))?
    }

    async fn run_without_limit(&self, command: &[&str]) -> Result<Vec<u8>> {
        let container =
            self.container.get_or_try_init(|| self.lease.replica(Some(SERVICE), CONTAINER)).await?;
        let words = command.iter().map(|word| (*word).to_owned()).collect();
        let mut session = container.shell(words, None, None).await?;
        let mut printed = Vec::new();
        while printed.len() as u64 <= MAX_FILE {
            match session.output.try_next().await? {
                Some(ShellOutput::Stdout(bytes)) => printed.extend(bytes),
                Some(ShellOutput::Stderr(_)) => {}
                Some(ShellOutput::Exit(0)) => return Ok(printed),
                Some(ShellOutput::Exit(_)) | None => break,
            }
        }
        Err(unreadable(command[0]))
    }

    /// Replaces a file at once, with one that only the container's user can read.
    pub(crate) async fn write(&self, name: &str, content: &[u8]) -> Result<()> {
        let folder = tempfile::tempdir().or_fail(ErrorKind::Setup, "cannot make a temporary folder")?;
        let file = folder.path().join(name);
        iono_private_files::write_private(&file, content)?;
        self.upload(&file, "").await
    }

    /// Copies a file of this machine under its own name. `subfolder` is empty, or ends with a slash.
    pub(crate) async fn upload(&self, file: &Path, subfolder: &str) -> Result<()> {
        let to = FilePath {
            service: SERVICE.to_owned(),
            replica: CONTAINER,
            path: format!("{FOLDER}/{subfolder}"),
        };
        self.lease.upload(file, &to).await.map(drop)
    }
}

fn unreadable(program: &str) -> Error {
    Error::new(ErrorKind::Workload, format!("`{program}` fails in the host's container"))
}

/// Reads the column "Available" of `df -kP`, whose format POSIX fixes.
fn parse_free_bytes(printed: &str) -> Option<u64> {
    let kib: u64 = printed.lines().nth(1)?.split_whitespace().nth(3)?.parse().ok()?;
    Some(kib.saturating_mul(1_024))
}

fn parse_reading(printed: &[u8]) -> Option<Reading> {
    let mut parts = printed.splitn(2, |byte| *byte == b'\n');
    let host_time = std::str::from_utf8(parts.next()?).ok()?.parse().ok()?;
    let content = parts.next().filter(|content| !content.is_empty()).map(<[u8]>::to_vec);
    Some(Reading { host_time, content })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_script_prints_the_time_and_a_file_that_exists() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("a file");
        let read = || {
            let mut script = std::process::Command::new("sh");
            parse_reading(&script.args(["-c", READ_SCRIPT, "sh"]).arg(&file).output().unwrap().stdout)
                .unwrap()
        };
        let before = iono_time::unix_now();
        assert_eq!(read().content, None);
        std::fs::write(&file, "two\nlines").unwrap();
        assert_eq!(read().content.unwrap(), b"two\nlines");
        assert!(read().host_time >= before);
        assert_eq!(parse_reading(b"sh: date: not found\n"), None);
    }

    #[test]
    fn the_free_room_is_read_from_df() {
        let printed = "Filesystem 1024-blocks Used Available Capacity Mounted on\n/dev/loop3 996780 24 980372 1% /data\n";
        assert_eq!(parse_free_bytes(printed), Some(980_372 * 1_024));
        assert_eq!(parse_free_bytes("df: /data: no such file"), None);
    }
}
