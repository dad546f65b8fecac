//! Starts and exits of each container, and why it ended, as the engine's events report them. A *run* is the time from
//! a start of the container's process to its exit. *OOM* means out of memory.
//!
//! Exit code 137 means SIGKILL, and the engine may report only later that the kernel sent it for lack of memory.
//! Such an exit stays pending until its reason is known or a timeout is over.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use iono_runtime::{Crashes, Exit, ExitReason};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::oneshot;

use super::oom;

/// Exit code of a process that was killed by SIGKILL: 128 + 9.
pub(crate) const SIGKILL_EXIT_CODE: i64 = 137;
/// How long after the exit the engine may report the OOM kill; 0.4 s were measured with twenty kills at once on
/// two cores.
const OOM_EVENT_TIMEOUT: Duration = Duration::from_secs(2);

/// The starts and exits of one container.
#[derive(Debug, Clone, Default)]
pub(crate) struct ContainerHistory {
    pub(crate) restarts: u32,
    pub(crate) exits: u32,
    pub(crate) last_exit: Option<Exit>,
    /// Exits in a row that nobody requested.
    pub(crate) crashes: Option<Crashes>,
    /// Start of the container's current run, in milliseconds since 1970.
    pub(crate) started_at: Option<u64>,
    /// An exit is known since the last start.
    pub(crate) has_exited: bool,
    /// A process of the current run was killed for lack of memory.
    pub(crate) out_of_memory: bool,
    /// The engine was asked to kill the current run.
    pub(crate) kill_requested: bool,
    /// The engine was asked to stop or kill the current run.
    pub(crate) stop_requested: bool,
    /// The provider stops the current run for no fault of the process, as for a snapshot.
    pub(crate) is_stop_planned: bool,
    /// It exceeded its disk limit and is being stopped.
    pub(crate) over_quota: bool,
    /// Number of the newest OOM record in the kernel's log that was counted.
    pub(crate) oom_record: u64,
}

/// An exit whose reason is not known yet.
#[derive(Debug)]
pub(crate) struct PendingExit {
    id: String,
    exit: Exit,
    /// Number of this exit of the container.
    exit_number: u32,
    oom_event: oneshot::Receiver<()>,
}

/// The other end of a [`PendingExit`], by which the engine's OOM event reaches it.
#[derive(Debug)]
struct ExitWaiter {
    /// Number of that exit of the container.
    exit_number: u32,
    /// `None` once an OOM kill was reported.
    oom_sender: Option<oneshot::Sender<()>>,
}

/// What is known of all containers, by their ids.
#[derive(Debug, Default)]
struct HistoryState {
    histories: HashMap<String, ContainerHistory>,
    /// The containers whose last exit has no known reason yet.
    pending: HashMap<String, ExitWaiter>,
    /// Containers whose present run has answered its readiness request.
    passed_probe: HashSet<String>,
    /// Containers whose present run was reported as ready.
    ready: HashSet<String>,
    /// Containers that should run and do not, for example because their start has failed. Their last exit does not mean
    /// that their work is done.
    hindrances: HashSet<String>,
}

/// The histories of all containers.
#[derive(Debug, Default)]
pub(crate) struct Histories(Mutex<HistoryState>);

impl Histories {
    fn lock(&self) -> MutexGuard<'_, HistoryState> {
        self.0.lock()
    }

    /// The history of a container.
    pub(crate) fn get(&self, id: &str) -> Option<ContainerHistory> {
        self.lock().histories.get(id).cloned()
    }

    /// Whether the reason of its last exit is pending.
    pub(crate) fn has_pending_exit(&self, id: &str) -> bool {
        self.lock().pending.contains_key(id)
    }

    /// Adds what the engine reports about a container without a history.
    pub(crate) fn add_if_missing(&self, id: &str, history: ContainerHistory) {
        self.lock().histories.entry(id.to_owned()).or_insert(history);
    }

    /// Marks a container that is being stopped for its disk use, which is the reason of its next exit.
    pub(crate) fn mark_over_quota(&self, id: &str) {
        self.lock().histories.entry(id.to_owned()).or_default().over_quota = true;
    }

    /// Marks a container that is being stopped for no fault of its process.
    pub(crate) fn mark_planned_stop(&self, id: &str) {
        if let Some(history) = self.lock().histories.get_mut(id) {
            history.is_stop_planned = true;
        }
    }

    /// Removes the history of a container.
    pub(crate) fn forget(&self, id: &str) {
        let mut state = self.lock();
        state.histories.remove(id);
        state.hindrances.remove(id);
        state.pending.remove(id);
        state.passed_probe.remove(id);
        state.ready.remove(id);
    }

    /// Removes all histories.
    pub(crate) fn forget_all(&self) {
        *self.lock() = HistoryState::default();
    }

    /// Records that a container that should run does not. This holds until its next start.
    pub(crate) fn record_hindrance(&self, id: &str) {
        self.lock().hindrances.insert(id.to_owned());
    }

    /// Whether something has kept a container from running since its last start.
    pub(crate) fn is_hindered(&self, id: &str) -> bool {
        self.lock().hindrances.contains(id)
    }

    /// Records a start; true when it is not the first one.
    pub(crate) fn record_start(&self, id: &str, at: u64) -> bool {
        let mut state = self.lock();
        state.hindrances.remove(id);
        let history = state.histories.entry(id.to_owned()).or_default();
        // A process that ignores its stop signal ends with code 137, which its tenant would be told of as a crash.
        if history.is_stop_planned {
            history.last_exit = None;
        }
        history.is_stop_planned = false;
        history.out_of_memory = false;
        history.kill_requested = false;
        history.stop_requested = false;
        history.has_exited = false;
        let is_restart = history.started_at.is_some();
        history.restarts += u32::from(is_restart);
        history.started_at = Some(at);
        is_restart
    }

    /// Whether the present run has answered its readiness request.
    pub(crate) fn has_passed_probe(&self, id: &str) -> bool {
        self.lock().passed_probe.contains(id)
    }

    pub(crate) fn record_passed_probe(&self, id: &str) {
        self.lock().passed_probe.insert(id.to_owned());
    }

    /// Records that the present run is ready; true the first time.
    pub(crate) fn record_ready(&self, id: &str) -> bool {
        self.lock().ready.insert(id.to_owned())
    }

    /// Records that the engine was asked to stop a container; `kill` for a SIGKILL.
    pub(crate) fn record_stop_request(&self, id: &str, kill: bool) {
        let mut state = self.lock();
        let history = state.histories.entry(id.to_owned()).or_default();
        history.stop_requested = true;
        history.kill_requested |= kill;
    }

    /// Records an OOM kill: for the pending exit if there is one, otherwise for the current run.
    pub(crate) fn record_oom_kill(&self, id: &str) {
        let mut state = self.lock();
        let oom_sender = state.pending.get_mut(id).and_then(|waiter| waiter.oom_sender.take());
        let has_reached_pending_exit = oom_sender.is_some_and(|sender| sender.send(()).is_ok());
        if !has_reached_pending_exit {
            state.histories.entry(id.to_owned()).or_default().out_of_memory = true;
        }
    }

    /// Records an exit; `Err` when its reason is pending.
    pub(crate) fn record_exit(&self, id: &str, code: i64, at: u64) -> Result<Exit, PendingExit> {
        let mut state = self.lock();
        state.passed_probe.remove(id);
        state.ready.remove(id);
        let history = state.histories.entry(id.to_owned()).or_default();
        history.exits += 1;
        history.has_exited = true;
        history.crashes = if history.stop_requested {
            None
        } else {
            Some(Crashes::after_exit(history.crashes, history.started_at, at))
        };
        let reason = match code {
            _ if history.over_quota => ExitReason::DiskQuota,
            _ if history.out_of_memory => ExitReason::OutOfMemory,
            0 => ExitReason::Completed,
            _ => ExitReason::Failed,
        };
        let exit = Exit { code, reason, at };
        // A SIGKILL that neither the disk watch nor a client of the engine has asked for may be the kernel's OOM kill.
        let is_kill_explained = history.over_quota || history.kill_requested;
        if code == SIGKILL_EXIT_CODE && !is_kill_explained {
            let exit_number = history.exits;
            let (sender, oom_event) = oneshot::channel();
            // An older pending exit is not notified and keeps its reason.
            state.pending.insert(id.to_owned(), ExitWaiter { exit_number, oom_sender: Some(sender) });
            return Err(PendingExit { id: id.to_owned(), exit, exit_number, oom_event });
        }
        history.last_exit = Some(exit.clone());
        Ok(exit)
    }

    /// Records an exit that the engine lists, but whose event has not come. Does nothing if the history no longer has
    /// `known_exits` exits, since the event has then arrived meanwhile. The number of exits stays as it is, because a
    /// late event would count this exit again.
    pub(crate) fn record_missed_exit(&self, id: &str, known_exits: u32, exit: Exit) {
        let mut state = self.lock();
        let Some(history) = state.histories.get_mut(id).filter(|history| history.exits == known_exits) else {
            return;
        };
        history.has_exited = true;
        history.last_exit = Some(exit);
        state.passed_probe.remove(id);
        state.ready.remove(id);
    }

    /// Decides whether a pending exit was an OOM kill: from the kernel's log, or else by waiting for the engine's
    /// event.
    pub(crate) async fn resolve(&self, pending_exit: PendingExit) -> Exit {
        let PendingExit { id, mut exit, exit_number, oom_event } = pending_exit;
        let newest_record = oom::newest_record(&id).await;
        let is_in_kernel_log = self.count_oom_record(&id, newest_record);
        let is_known_oom = is_in_kernel_log || exit.reason == ExitReason::OutOfMemory;
        if is_known_oom || arrives_in_time(oom_event).await {
            exit.reason = ExitReason::OutOfMemory;
        }

        // The container may have exited again meanwhile, and then that exit is its last.
        let mut state = self.lock();
        if state.pending.get(&id).is_some_and(|waiter| waiter.exit_number == exit_number) {
            state.pending.remove(&id);
            if let Some(history) = state.histories.get_mut(&id) {
                history.last_exit = Some(exit.clone());
            }
        }
        exit
    }

    /// Notes the number of an OOM record in the kernel's log; true if no earlier exit has counted that record.
    fn count_oom_record(&self, id: &str, record: u64) -> bool {
        let mut state = self.lock();
        let Some(history) = state.histories.get_mut(id) else { return false };
        let is_new = record > history.oom_record;
        history.oom_record = history.oom_record.max(record);
        is_new
    }
}

/// Waits for the engine's OOM event, at most [`OOM_EVENT_TIMEOUT`].
async fn arrives_in_time(oom_event: oneshot::Receiver<()>) -> bool {
    matches!(tokio::time::timeout(OOM_EVENT_TIMEOUT, oom_event).await, Ok(Ok(())))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reason(ended: Result<Exit, PendingExit>) -> ExitReason {
        ended.unwrap().reason
    }

    #[tokio::test]
    async fn the_engine_may_tell_before_or_after_the_exit() {
        let histories = Histories::default();
        histories.record_start("before", 1);
        histories.record_oom_kill("before");
        let pending_exit = histories.record_exit("before", SIGKILL_EXIT_CODE, 2).unwrap_err();
        assert_eq!(histories.resolve(pending_exit).await.reason, ExitReason::OutOfMemory);
        assert_eq!(histories.get("before").unwrap().last_exit.unwrap().reason, ExitReason::OutOfMemory);

        histories.record_start("after", 1);
        let pending_exit = histories.record_exit("after", SIGKILL_EXIT_CODE, 2).unwrap_err();
        assert!(histories.has_pending_exit("after") && histories.get("after").unwrap().last_exit.is_none());
        let oom_event = async {
            tokio::time::sleep(Duration::from_millis(300)).await;
            // The next run has begun meanwhile; the event does not concern it.
            histories.record_start("after", 3);
            histories.record_oom_kill("after");
        };
        // This join polls in order, so the event comes first even if a busy machine lets both timers expire at once.
        let ((), exit) = futures::future::join(oom_event, histories.resolve(pending_exit)).await;
        assert_eq!(exit.reason, ExitReason::OutOfMemory);
        assert!(!histories.has_pending_exit("after"));
        assert_eq!(reason(histories.record_exit("after", 1, 4)), ExitReason::Failed);
    }

    #[tokio::test]
    async fn the_wait_is_bounded_and_a_kill_on_request_needs_none() {
        let histories = Histories::default();
        histories.record_start("itself", 1);
        let pending_exit = histories.record_exit("itself", SIGKILL_EXIT_CODE, 2).unwrap_err();
        let settled =
            tokio::time::timeout(Duration::from_secs(60), histories.resolve(pending_exit)).await.unwrap();
        assert_eq!((settled.reason, histories.has_pending_exit("itself")), (ExitReason::Failed, false));

        histories.record_start("asked", 1);
        histories.record_stop_request("asked", true);
        assert_eq!(reason(histories.record_exit("asked", SIGKILL_EXIT_CODE, 2)), ExitReason::Failed);
        histories.mark_over_quota("filler");
        assert_eq!(reason(histories.record_exit("filler", SIGKILL_EXIT_CODE, 3)), ExitReason::DiskQuota);
        assert_eq!(reason(histories.record_exit("done", 0, 3)), ExitReason::Completed);
    }

    #[test]
    fn a_missed_exit_is_taken_unless_its_event_has_come() {
        let histories = Histories::default();
        let missed = Exit { code: 1, reason: ExitReason::Failed, at: 2 };
        histories.record_start("lost", 1);
        histories.record_missed_exit("lost", 0, missed.clone());
        let history = histories.get("lost").unwrap();
        assert!(history.has_exited);
        assert_eq!(history.last_exit.unwrap().reason, ExitReason::Failed);

        histories.record_start("late", 1);
        histories.mark_over_quota("late");
        assert!(histories.record_exit("late", 1, 2).is_ok());
        histories.record_missed_exit("late", 0, missed);
        assert_eq!(histories.get("late").unwrap().last_exit.unwrap().reason, ExitReason::DiskQuota);
    }

    #[test]
    fn a_requested_stop_is_no_crash() {
        let histories = Histories::default();
        let crashes = || histories.get("web").unwrap().crashes.map(|crashes| crashes.count);
        for at in [1_000, 2_000] {
            histories.record_start("web", at);
            assert!(histories.record_exit("web", 1, at + 500).is_ok());
        }
        assert_eq!(crashes(), Some(2));
        histories.record_start("web", 3_000);
        histories.record_stop_request("web", false);
        assert!(histories.record_exit("web", 143, 3_500).is_ok());
        assert_eq!(crashes(), None);
    }

    #[tokio::test]
    async fn a_newer_exit_closes_an_older_one() {
        let histories = Histories::default();
        let older = histories.record_exit("twice", SIGKILL_EXIT_CODE, 1).unwrap_err();
        let newer = histories.record_exit("twice", SIGKILL_EXIT_CODE, 2).unwrap_err();
        histories.record_oom_kill("twice");
        assert_eq!(histories.resolve(older).await.reason, ExitReason::Failed);
        assert!(histories.has_pending_exit("twice"));
        assert_eq!(histories.resolve(newer).await.reason, ExitReason::OutOfMemory);
        let history = histories.get("twice").unwrap();
        assert_eq!((history.exits, history.last_exit.unwrap().at), (2, 2));
    }
}
