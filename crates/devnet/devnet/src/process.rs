//! Names a process so that a later command can find it again, and ends it.

use std::time::{Duration, Instant};

use iono_tasks::Periodic;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde::{Deserialize, Serialize};

#[cfg(test)]
mod tests;

const POLL_PAUSE: Duration = Duration::from_millis(50);
/// Timeout for the end of a killed process. A killed process may still have to finish a write to a slow disk.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);
/// The number of the state among the fields of `/proc/PID/stat`, as in proc_pid_stat(5). It is the first after the name.
const STATE_FIELD: usize = 3;
const THREAD_COUNT_FIELD: usize = 20;
const START_TIME_FIELD: usize = 22;

/// Identifies one process. The system reuses process ids, so the id of the boot and the process's start time are kept
/// too. They keep a signal from reaching a later process with the same id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Process {
    pid: u32,
    boot_id: String,
    start_ticks: u64,
}

impl Process {
    /// Finds the process with this id, if one runs.
    pub(crate) fn find(pid: u32) -> Option<Self> {
        let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        let boot_id = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
        Some(Self { pid, boot_id: boot_id.trim().to_owned(), start_ticks: start_ticks_if_running(&stat)? })
    }

    pub(crate) fn is_running(&self) -> bool {
        Self::find(self.pid).as_ref() == Some(self)
    }

    /// Asks the process to end, and kills it if it has not after `grace_period`.
    pub(crate) async fn end(&self, grace_period: Duration) {
        self.signal_and_wait(Signal::SIGTERM, grace_period).await;
        self.signal_and_wait(Signal::SIGKILL, KILL_TIMEOUT).await;
    }

    async fn signal_and_wait(&self, signal: Signal, timeout: Duration) {
        if !self.is_running() || kill(Pid::from_raw(self.pid.cast_signed()), signal).is_err() {
            return;
        }
        let start = Instant::now();
        let mut polls = Periodic::starting_now(POLL_PAUSE);
        while polls.next().await {
            if !self.is_running() || start.elapsed() > timeout {
                return;
            }
        }
    }
}

/// Reads a line of `/proc/PID/stat`. A process that has ended keeps that file until its parent waits for it.
fn start_ticks_if_running(stat: &str) -> Option<u64> {
    // The program's name stands in brackets, and may contain any character.
    let (_, after_name) = stat.rsplit_once(')')?;
    let fields: Vec<&str> = after_name.split_whitespace().collect();
    let field = |number: usize| fields.get(number - STATE_FIELD).copied();
    // The state is that of the first thread. The others keep the process's ports and locks until they have ended too.
    let has_first_thread_ended = matches!(field(STATE_FIELD)?, "Z" | "X");
    let thread_count: u32 = field(THREAD_COUNT_FIELD)?.parse().ok()?;
    if has_first_thread_ended && thread_count <= 1 {
        return None;
    }
    field(START_TIME_FIELD)?.parse().ok()
}
