//! Starts Foundry's forge in a project.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use iono_error::{ErrorContext as _, ErrorKind, Result};
use tempfile::TempDir;
use tokio::process::Command;

/// Path of the script in a project.
pub(crate) const SCRIPT: &str = "contracts/script/Deploy.s.sol";
/// So many of the last lines of forge's output are shown with a failure.
const LAST_LINES: usize = 15;

/// A folder with a `foundry.toml` and the script.
pub(crate) struct Project {
    pub(crate) root: PathBuf,
    program: PathBuf,
    /// Deletes the folder of a temporary project in the end.
    temporary: Option<TempDir>,
}

/// What a run of forge gave.
pub(crate) struct Output {
    pub(crate) printed: String,
    /// Why it failed, if it did.
    pub(crate) failure: Option<String>,
}

impl Project {
    pub(crate) fn checkout(root: &Path, program: &Path) -> Self {
        Self { root: root.to_owned(), program: program.to_owned(), temporary: None }
    }

    pub(crate) fn temporary(folder: TempDir, program: &Path) -> Self {
        Self { root: folder.path().to_owned(), program: program.to_owned(), temporary: Some(folder) }
    }

    pub(crate) fn forge(&self) -> Command {
        let mut forge = Command::new(&self.program);
        forge.current_dir(&self.root).stdin(Stdio::null()).kill_on_drop(true);
        if self.temporary.is_some() {
            // The user's settings for other projects, such as another compiler, would override those of this one.
            for (name, _) in std::env::vars_os() {
                let text = name.to_string_lossy();
                if text.starts_with("FOUNDRY_") || text.starts_with("DAPP_") {
                    forge.env_remove(&name);
                }
            }
        }
        forge.env("FOUNDRY_DISABLE_NIGHTLY_WARNING", "1").env("FOUNDRY_PROFILE", "deploy");
        forge
    }
}

/// The forge that npm has installed in a checkout, else that in `PATH`.
pub(crate) fn find_program(checkout: Option<&Path>) -> PathBuf {
    let system = if cfg!(target_os = "macos") { "darwin" } else { "linux" };
    let arch = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };
    let installed =
        checkout.map(|root| root.join(format!("node_modules/@foundry-rs/forge-{system}-{arch}/bin/forge")));
    installed.filter(|program| program.is_file()).unwrap_or_else(|| "forge".into())
}

/// Runs forge to its end. The result is an error only if it cannot be started.
pub(crate) async fn run(forge: &mut Command) -> Result<Output> {
    let hint = "install Foundry (https://getfoundry.sh), so that `forge` is on the PATH; nothing was sent";
    let output = forge.output().await.or_hint(ErrorKind::Setup, "cannot start forge", hint)?;
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() {
        return Ok(Output { printed, failure: None });
    }
    let errors = String::from_utf8_lossy(&output.stderr);
    let failure = reason_of(if errors.trim().is_empty() { &printed } else { &errors });
    Ok(Output { printed, failure: Some(failure) })
}

/// The part of forge's output that says why it failed.
fn reason_of(text: &str) -> String {
    let lines: Vec<&str> = text.lines().filter(|line| !line.trim().is_empty()).collect();
    // What comes before the first error is warnings.
    let first_error = lines.iter().position(|line| line.starts_with("Error")).unwrap_or(0);
    let first_shown = first_error.max(lines.len().saturating_sub(LAST_LINES));
    let reason = lines[first_shown..].join("\n");
    reason.trim_start_matches("Error: ").trim_start_matches("script failed: ").to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_shown_without_warnings_and_a_long_one_by_its_end() {
        assert_eq!(reason_of("Warning: old\n\nError: script failed: too short\n"), "too short");
        let numbers: Vec<String> = (1..=100).map(|number| number.to_string()).collect();
        assert_eq!(reason_of(&numbers.join("\n")), numbers[85..].join("\n"));
    }

    #[tokio::test]
    async fn a_missing_forge_is_explained() {
        let failure = run(&mut Command::new("/nowhere/forge")).await.err().unwrap();
        assert!(failure.hint.unwrap().starts_with("install Foundry"));
    }
}
