//! Measures for how long no data was transferred.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use tokio::time::Instant;

/// When data was last transferred.
#[derive(Debug)]
pub struct Activity {
    created: Instant,
    /// Time of the last transfer, in milliseconds since `created`.
    last: AtomicU64,
}

impl Default for Activity {
    fn default() -> Self {
        Self { created: Instant::now(), last: AtomicU64::new(0) }
    }
}

impl Activity {
    /// Records that data was transferred.
    pub fn touch(&self) {
        let millis = u64::try_from(self.created.elapsed().as_millis()).unwrap_or(u64::MAX);
        self.last.store(millis, Relaxed);
    }

    /// For how long nothing was transferred.
    pub fn idle_time(&self) -> Duration {
        self.created.elapsed().saturating_sub(Duration::from_millis(self.last.load(Relaxed)))
    }

    /// Waits until nothing was transferred for `limit`.
    pub async fn wait_until_idle(&self, limit: Duration) {
        loop {
            let until = self.created + Duration::from_millis(self.last.load(Relaxed)) + limit;
            if Instant::now() >= until {
                return;
            }
            tokio::time::sleep_until(until).await;
        }
    }
}
