//! Graceful shutdown: after SIGTERM or SIGINT every task finishes its current work, and a timeout limits the wait.

use std::future::Future;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::failpoint::panic_if_armed;
use crate::otlp;

/// The exit status by which shells mark a program that was interrupted.
const INTERRUPTED_STATUS: i32 = 130;

/// The daemon ended because the task with this name panicked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the task `{0}` panicked, which is a bug: start the daemon again, and report the log above")]
pub struct TaskPanicked(&'static str);

/// The shutdown signal and the tasks of a daemon; cheap to clone.
#[derive(Clone, Default)]
pub struct Shutdown {
    token: CancellationToken,
    tasks: TaskTracker,
    first_panic: Arc<OnceLock<TaskPanicked>>,
}

impl Shutdown {
    /// A shutdown that begins only when [`Shutdown::begin`] is called.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// A shutdown that begins at the first SIGTERM or SIGINT. The second signal ends the process at once with
    /// status 130.
    ///
    /// # Errors
    /// When no signal handler can be installed.
    pub fn on_signals() -> std::io::Result<Self> {
        let shutdown = Self::new();
        let mut signals = EndSignals::listen()?;
        let token = shutdown.token.clone();
        tokio::spawn(async move {
            signals.next().await;
            tracing::info!("asked to end; finishing what is in hand");
            token.cancel();
            signals.next().await;
            tracing::warn!("asked to end again; ending at once");
            std::process::exit(INTERRUPTED_STATUS);
        });
        Ok(shutdown)
    }

    /// A token that is cancelled when the shutdown begins.
    #[must_use]
    pub fn token(&self) -> CancellationToken {
        self.token.clone()
    }

    /// Begins the shutdown: cancels the token of every task.
    pub fn begin(&self) {
        self.token.cancel();
    }

    /// Whether the shutdown has begun.
    #[must_use]
    pub fn is_draining(&self) -> bool {
        self.token.is_cancelled()
    }

    /// Spawns a task that [`Shutdown::drain`] waits for. If it panics, the shutdown begins: the supervisor then
    /// restarts the daemon, instead of leaving it running without that task.
    pub fn spawn(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        let token = self.token.clone();
        let first_panic = self.first_panic.clone();
        let inner = tokio::spawn(async move {
            panic_if_armed(name);
            task.await;
        });
        self.tasks.spawn(async move {
            if let Err(error) = inner.await
                && error.is_panic()
            {
                tracing::error!(task = name, "a task panicked; ending");
                first_panic.get_or_init(|| TaskPanicked(name));
                token.cancel();
            }
        });
    }

    /// Like [`Shutdown::spawn`], for a task that may be dropped wherever it waits when the shutdown begins.
    pub fn spawn_cancellable(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        let token = self.token();
        self.spawn(name, async move {
            token.run_until_cancelled(task).await;
        });
    }

    /// Waits until the shutdown begins, and then at most `timeout` for all tasks. Returns whether all of them
    /// ended. If spans are exported, it then sends the pending ones, which takes at most two more seconds.
    pub async fn drain(&self, timeout: Duration) -> bool {
        self.token.cancelled().await;
        self.tasks.close();
        let drained = tokio::time::timeout(timeout, self.tasks.wait()).await.is_ok();
        if !drained {
            tracing::warn!(tasks = self.tasks.len(), deadline = ?timeout, "some tasks did not end in time");
        }
        otlp::flush().await;
        drained
    }

    /// What a daemon returns after the shutdown, so that its supervisor sees a failure in the exit status.
    ///
    /// # Errors
    /// When a task panicked.
    pub fn outcome(&self) -> Result<(), TaskPanicked> {
        self.first_panic.get().copied().map_or(Ok(()), Err)
    }
}

/// The two signals that ask a daemon to end.
struct EndSignals {
    terminate: Signal,
    interrupt: Signal,
}

impl EndSignals {
    fn listen() -> std::io::Result<Self> {
        Ok(Self { terminate: signal(SignalKind::terminate())?, interrupt: signal(SignalKind::interrupt())? })
    }

    async fn next(&mut self) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn waits_for_tasks_until_the_timeout() {
        let shutdown = Shutdown::new();
        let token = shutdown.token();
        shutdown.spawn("polite", async move { token.cancelled().await });
        shutdown.spawn_cancellable("endless", std::future::pending());
        shutdown.begin();
        assert!(shutdown.drain(Duration::from_secs(60)).await);
        assert_eq!(shutdown.outcome(), Ok(()));

        let shutdown = Shutdown::new();
        shutdown.spawn("stuck", std::future::pending());
        shutdown.begin();
        assert!(!shutdown.drain(Duration::from_millis(20)).await);
        assert_eq!(shutdown.outcome(), Ok(()));
    }

    #[tokio::test]
    async fn a_panic_begins_the_shutdown_and_is_its_error() {
        let shutdown = Shutdown::new();
        shutdown.spawn("broken", async { panic!("on purpose") });
        assert!(shutdown.drain(Duration::from_secs(60)).await);
        assert_eq!(shutdown.outcome(), Err(TaskPanicked("broken")));
    }
}
