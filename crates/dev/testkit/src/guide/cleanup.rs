//! Ends what a page has started. This is a process of its own, so that it also happens when the test is killed.

use std::os::unix::process::CommandExt as _;
use std::process::{Child, Stdio};

use anyhow::{Context as _, Result};

use super::shell::Shell;
use super::workplace::Workplace;

const SCRIPT: &str = include_str!("cleanup.sh");

/// A script that waits for the end of its stdin, which comes when this is dropped or the test's process ends.
pub(super) struct Cleanup(Child);

impl Cleanup {
    pub(super) fn start(workplace: &Workplace, shell: &Shell) -> Result<Self> {
        let mut command = workplace.bash()?;
        command.args(["-c", SCRIPT, "cleanup", &shell.process_group()?.to_string()]);
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        // Ctrl-C and nextest's time limit signal the test's whole process group. In a group of its own, the script
        // survives that.
        command.process_group(0);
        Ok(Self(command.spawn().context("cannot start bash")?))
    }
}

impl Drop for Cleanup {
    fn drop(&mut self) {
        // `wait` closes the script's stdin first.
        let _ = self.0.wait();
    }
}
