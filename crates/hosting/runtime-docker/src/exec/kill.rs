//! Kills a command whose reader is gone. The engine has no call for this.
//!
//! Without a sandbox, the command is a process of the host, and gets the signal directly. In a sandbox, the process id
//! that the engine names is not the command's: gVisor names a helper whose death the command survives, and Kata names
//! the whole virtual machine. There the command gets a *mark* in its environment, by which a script finds it.

use std::time::Duration;

use bollard::exec::StartExecOptions;
use bollard::models::ExecConfig;
use iono_runtime::{RuntimeError, shell};
use nix::sys::signal::{self, Signal};
use nix::unistd::Pid;

use crate::engine::labels::Container;
use crate::engine::{Engine, to_runtime_error};

/// How often, and at which interval, the engine is asked for a command's process id: for 25 s.
const PID_ATTEMPTS: u32 = 250;
const PID_INTERVAL: Duration = Duration::from_millis(100);

/// Kills the command with the mark `$1`, but not its children, which may be meant to outlive it, as with `nohup`. They
/// inherit the mark, but only the command has no parent inside the container, which shows as a `PPid` of 0.
const KILL_SCRIPT: &str = r#"
for process in /proc/[0-9]*; do
  grep -q '^PPid:[[:space:]]*0$' "$process/status" || continue
  tr '\0' '\n' < "$process/environ" | grep -qxF "$1" || continue
  kill -KILL "${process#/proc/}"
done
"#;

/// All that it takes to kill one command.
pub(super) struct KillSwitch {
    container_id: String,
    /// `None` without a sandbox.
    mark: Option<String>,
    /// Who runs the command, and so may read its environment and kill it. `None` is the container's user.
    user: Option<String>,
}

impl KillSwitch {
    pub(super) fn new(container: &Container, user: Option<&str>) -> Self {
        let mark = container.is_sandboxed.then(new_mark);
        Self { container_id: container.id.clone(), mark, user: user.map(str::to_owned) }
    }

    /// What the command needs in its environment, as `NAME=value`.
    pub(super) fn variable(&self) -> Option<String> {
        self.mark.clone()
    }

    pub(super) async fn kill(&self, engine: &Engine, exec_id: &str) {
        // The script needs no process id, but it cannot find a command that has not started yet.
        let Some(pid) = running_pid(engine, exec_id).await else { return };
        let killed = match &self.mark {
            Some(mark) => self.kill_in_sandbox(engine, mark).await,
            None => self.kill_on_host(pid),
        };
        if let Err(error) = killed {
            tracing::warn!(%error, exec = exec_id, "a command that nobody reads any more goes on");
        }
    }

    fn kill_on_host(&self, pid: Pid) -> Result<(), RuntimeError> {
        let cgroup = std::fs::read_to_string(format!("/proc/{pid}/cgroup")).unwrap_or_default();
        // Process ids are reused, so this one may belong to another process by now.
        if !cgroup.contains(&self.container_id) {
            return Ok(());
        }
        signal::kill(pid, Signal::SIGKILL).map_err(|error| RuntimeError::Engine(error.to_string()))
    }

    async fn kill_in_sandbox(&self, engine: &Engine, mark: &str) -> Result<(), RuntimeError> {
        let docker = engine.docker()?;
        let command = shell::command(KILL_SCRIPT, &[mark]);
        let config = ExecConfig { cmd: Some(command), user: self.user.clone(), ..Default::default() };
        let script = docker.create_exec(&self.container_id, config).await.map_err(to_runtime_error)?;
        let detached = StartExecOptions { detach: true, ..Default::default() };
        docker.start_exec(&script.id, Some(detached)).await.map_err(to_runtime_error)?;
        Ok(())
    }
}

fn new_mark() -> String {
    format!("IONO_COMMAND={:016x}", rand::random::<u64>())
}

/// A command's process id, or `None` when it has ended. A busy engine knows the id only some time after the start.
async fn running_pid(engine: &Engine, exec_id: &str) -> Option<Pid> {
    for _ in 0..PID_ATTEMPTS {
        if let Ok(docker) = engine.docker()
            && let Ok(inspected) = docker.inspect_exec(exec_id).await
        {
            let is_running = inspected.running == Some(true);
            if !is_running && inspected.exit_code.is_some() {
                return None;
            }
            let pid = inspected.pid.and_then(|pid| i32::try_from(pid).ok()).filter(|pid| *pid > 1);
            if is_running && pid.is_some() {
                return pid.map(Pid::from_raw);
            }
        }
        tokio::time::sleep(PID_INTERVAL).await;
    }
    tracing::warn!(exec = exec_id, "the engine does not know a command that nobody reads any more");
    None
}
