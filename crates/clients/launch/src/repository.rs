//! The repository with the contracts' sources, and its forge.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use tokio::process::Command;

/// Path of the script in the repository.
pub(crate) const SCRIPT: &str = "contracts/script/Deploy.s.sol";
/// So many of the last lines of forge's output are shown with a failure.
const LAST_LINES: usize = 15;

/// A checkout in which `npm ci` has run.
#[derive(Debug)]
pub struct Repository {
    pub(crate) root: PathBuf,
}

impl Repository {
    /// The given folder, or the nearest parent of the current one that contains the script.
    pub fn find(named: Option<&Path>) -> Result<Self> {
        let start = named.map_or_else(std::env::current_dir, std::path::absolute);
        let start = start.or_fail(ErrorKind::Setup, "cannot find the repository")?;
        let mut folders = start.ancestors().take(if named.is_some() { 1 } else { usize::MAX });
        let root = folders.find(|folder| folder.join(SCRIPT).is_file()).ok_or_else(|| {
            Error::new(
                ErrorKind::Setup,
                format!("{} is not in the repository: {SCRIPT} is missing", start.display()),
            )
            .hint("run it there, or name the folder with --repository")
        })?;
        Ok(Self { root: root.to_owned() })
    }

    /// The forge that npm installed, else that in `PATH`.
    pub(crate) fn forge(&self) -> Command {
        let arch = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };
        let local = self.root.join(format!("node_modules/@foundry-rs/forge-linux-{arch}/bin/forge"));
        let mut forge = Command::new(if local.is_file() { local } else { "forge".into() });
        forge.current_dir(&self.root).stdin(Stdio::null()).kill_on_drop(true);
        forge.env("FOUNDRY_DISABLE_NIGHTLY_WARNING", "1").env("FOUNDRY_PROFILE", "deploy");
        forge
    }

    /// The folder of the compiled contracts.
    pub(crate) fn artifacts(&self) -> PathBuf {
        self.root.join(std::env::var_os("FOUNDRY_OUT").unwrap_or_else(|| "target/deploy/out".into()))
    }
}

/// Runs forge, and returns what it printed. `doing` completes "cannot".
pub(crate) async fn run(forge: &mut Command, doing: &str) -> Result<String> {
    let hint = "`npm ci` in the repository installs it";
    let output = forge.output().await.or_hint(ErrorKind::Setup, "cannot start forge", hint)?;
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    let errors = String::from_utf8_lossy(&output.stderr).into_owned();
    if output.status.success() {
        return Ok(printed);
    }
    let text = if errors.trim().is_empty() { printed } else { errors };
    let lines: Vec<&str> = text.lines().filter(|line| !line.trim().is_empty()).collect();
    // What comes before the first error is warnings.
    let first_error = lines.iter().position(|line| line.starts_with("Error")).unwrap_or(0);
    let first_shown = first_error.max(lines.len().saturating_sub(LAST_LINES));
    let last = lines[first_shown..].join("\n");
    Err(Error::new(ErrorKind::Refused, format!("cannot {doing}:\n{last}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_repository_is_found_upwards_only_when_none_is_named() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(Repository::find(Some(dir.path())).unwrap_err().kind, ErrorKind::Setup);
        std::fs::create_dir_all(dir.path().join("contracts/script")).unwrap();
        std::fs::write(dir.path().join(SCRIPT), "").unwrap();
        assert_eq!(Repository::find(Some(dir.path())).unwrap().root, dir.path());
        assert!(Repository::find(Some(&dir.path().join("contracts"))).is_err());
        assert!(Repository::find(None).is_ok());
    }

    #[tokio::test]
    async fn the_end_of_a_long_failure_is_shown() {
        let failure = run(Command::new("sh").args(["-c", "seq 100 >&2; false"]), "count").await.unwrap_err();
        assert!(failure.message.starts_with("cannot count:\n86\n") && failure.message.ends_with("100"));
    }
}
