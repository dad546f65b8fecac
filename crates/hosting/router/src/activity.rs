//! Measures for how long no data was transferred.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use tokio::time::Instant;

/// When data was last transferred.
pub(crate) struct Activity {
    created: Instant,
    /// Milliseconds since `created`.
    last: AtomicU64,
}

impl Activity {
    pub(crate) fn new() -> Self {
        Self { created: Instant::now(), last: AtomicU64::new(0) }
    }

    /// Records that data was transferred.
    pub(crate) fn touch(&self) {
        let millis = u64::try_from(self.created.elapsed().as_millis()).unwrap_or(u64::MAX);
        self.last.store(millis, Relaxed);
    }

    /// Waits until nothing was transferred for `limit`.
    pub(crate) async fn wait_until_idle(&self, limit: Duration) {
        loop {
            let until = self.created + Duration::from_millis(self.last.load(Relaxed)) + limit;
            if Instant::now() >= until {
                return;
            }
            tokio::time::sleep_until(until).await;
        }
    }
}
