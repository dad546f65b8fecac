//! The tasks of a gateway or client, which can be drained or aborted.

use std::time::Duration;

use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

/// A group of tasks. Clones refer to the same group.
#[derive(Debug, Clone, Default)]
pub(crate) struct Tasks {
    /// Cancelled to accept no more peers, visitors or streams.
    pub(crate) stop: CancellationToken,
    /// Cancelled to end all tasks at once.
    abort: CancellationToken,
    tracker: TaskTracker,
}

impl Tasks {
    /// Runs a task until it completes or the group is aborted.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.tracker.spawn(self.abort.clone().run_until_cancelled_owned(task));
    }

    /// Accepts nothing new, and waits at most `limit` for running tasks to end.
    pub(crate) async fn drain(&self, limit: Duration) {
        self.stop.cancel();
        self.tracker.close();
        if tokio::time::timeout(limit, self.tracker.wait()).await.is_err() {
            tracing::warn!(?limit, "streams of the tunnel are cut off: they did not end in time");
        }
    }

    /// Ends all tasks at once.
    pub(crate) fn abort(&self) {
        self.stop.cancel();
        self.abort.cancel();
    }
}
