//! One bash that runs a page's commands in turn, so that variables, the folder and background programs last.

use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};

use super::workplace::Workplace;

/// Ends a hang early enough for the test to show what the command has printed.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(600);

/// Leaves a script at its first failure. Unlike `set -e`, this does not end the shell.
const RETURN_ON_FAILURE: &str =
    r#"trap 'echo "failed with status $?: $BASH_COMMAND"; trap - ERR; return 1' ERR"#;

pub(super) struct Shell {
    bash: Child,
    input: ChildStdin,
    /// The shell prints one exit status for each script.
    statuses: Lines<BufReader<ChildStdout>>,
    /// Holds each script and its output.
    files: TempDir,
    script_count: usize,
}

/// Commands after which the shell is ready for the next.
pub(super) struct Finished {
    pub(super) succeeded: bool,
    output_file: PathBuf,
}

impl Finished {
    /// Stdout and stderr so far. A program in the background can still add to them.
    pub(super) fn printed(&self) -> Result<String> {
        Ok(String::from_utf8_lossy(&std::fs::read(&self.output_file)?).into_owned())
    }
}

impl Shell {
    pub(super) fn start(workplace: &Workplace) -> Result<Self> {
        let mut command = workplace.bash()?;
        command.args(["-o", "pipefail"]);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        command.process_group(0);
        let mut bash = Command::from(command).spawn().context("cannot start bash")?;
        let input = bash.stdin.take().context("bash has no stdin")?;
        let output = bash.stdout.take().context("bash has no stdout")?;
        let statuses = BufReader::new(output).lines();
        Ok(Self { bash, input, statuses, files: tempfile::tempdir()?, script_count: 0 })
    }

    /// The process group of the shell and of all that it starts.
    pub(super) fn process_group(&self) -> Result<u32> {
        self.bash.id().context("the shell has ended")
    }

    /// Runs commands as if they were typed. The last one decides whether they have succeeded.
    pub(super) async fn run(&mut self, commands: &str) -> Result<Finished> {
        self.script_count += 1;
        let script = self.files.path().join(format!("{}.sh", self.script_count));
        let output_file = script.with_extension("out");
        std::fs::write(&script, format!("{commands}\n"))?;
        // The output goes to a file, since a program in the background would keep a pipe open.
        let line =
            format!("source '{}' >'{}' 2>&1 </dev/null; echo $?\n", script.display(), output_file.display());
        self.input.write_all(line.as_bytes()).await.context("the shell has ended")?;
        match self.next_status().await {
            Ok(status) => Ok(Finished { succeeded: status == "0", output_file }),
            Err(error) => {
                let printed = Finished { succeeded: false, output_file }.printed()?;
                bail!("{error}:\n$ {commands}\n{printed}")
            }
        }
    }

    /// Runs commands until one of them fails, and names that one in the output.
    pub(super) async fn run_until_failure(&mut self, commands: &str) -> Result<Finished> {
        self.run(&format!("{RETURN_ON_FAILURE}\n{commands}\ntrap - ERR")).await
    }

    /// Writes a file at a path that is relative to the shell's current folder.
    pub(super) async fn write_file(&mut self, path: &str, content: &str) -> Result<()> {
        let finished = self.run("pwd").await?;
        ensure!(finished.succeeded, "the shell's folder is gone");
        let file = PathBuf::from(finished.printed()?.trim_end()).join(path);
        std::fs::create_dir_all(file.parent().context("the file has no folder")?)?;
        std::fs::write(&file, content).with_context(|| format!("cannot write {path}"))
    }

    async fn next_status(&mut self) -> Result<String> {
        tokio::select! {
            line = self.statuses.next_line() => line?.context("the shell has ended"),
            _ = self.bash.wait() => bail!("the shell has ended"),
            () = tokio::time::sleep(COMMAND_TIMEOUT) => bail!("no end within {COMMAND_TIMEOUT:?}"),
        }
    }
}
