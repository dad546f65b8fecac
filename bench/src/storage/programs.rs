//! Runs rclone and the peers' commands.

use std::path::PathBuf;

use anyhow::{Result, ensure};
use iono_testkit::cache_dir;
use tokio::process::Command;

/// One of those that `tools/bench` installs.
pub(super) fn program(name: &str) -> Result<PathBuf> {
    let path = cache_dir()?.join("storage-peers/bin").join(name);
    ensure!(path.is_file(), "{} is missing; `tools/bench storage` installs it", path.display());
    Ok(path)
}

/// What a command prints, if it succeeds.
pub(super) async fn output(command: &mut Command) -> Result<String> {
    let output = command.kill_on_drop(true).output().await?;
    let name = command.as_std().get_program().display();
    ensure!(output.status.success(), "{name}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}
