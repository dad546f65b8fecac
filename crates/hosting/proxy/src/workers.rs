//! Worker threads for HTTP, one per core. Each has its own connections to replicas, so that all work of a request
//! stays on one core.

use std::future::Future;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use tokio::runtime::{Builder, Handle};
use tokio_util::sync::{CancellationToken, DropGuard};

/// Interval of the timer that each worker keeps pending. Shorter than the usual timeouts of a request. Tokio wakes a
/// thread whenever a new timer expires before all others. With this timer always pending, requests rarely cause that.
const TICK_INTERVAL: Duration = Duration::from_secs(5);

/// Keeps a timer pending for ever; see [`TICK_INTERVAL`].
async fn tick() {
    loop {
        tokio::time::sleep(TICK_INTERVAL).await;
    }
}

struct Worker<H> {
    runtime: Handle,
    handler: Arc<H>,
}

/// The worker threads. Dropping this stops them and the connections that they serve.
pub struct Workers<H> {
    all: Vec<Worker<H>>,
    next: AtomicUsize,
    _end: DropGuard,
}

impl<H> Workers<H> {
    /// Starts the threads, which get this name, each with its own handler from `make`.
    ///
    /// # Errors
    /// When the system refuses a thread.
    pub fn start(name: &str, make: impl Fn() -> H) -> io::Result<Self> {
        let end = CancellationToken::new();
        let count = std::thread::available_parallelism()?.get();
        let start = |_| {
            let runtime = Builder::new_current_thread().enable_all().build()?;
            let end = end.clone();
            let worker = Worker { runtime: runtime.handle().clone(), handler: Arc::new(make()) };
            let run = move || runtime.block_on(end.run_until_cancelled(tick()));
            std::thread::Builder::new().name(name.to_owned()).spawn(run)?;
            Ok(worker)
        };
        let all = (0..count).map(start).collect::<io::Result<_>>()?;
        Ok(Self { all, next: AtomicUsize::new(0), _end: end.drop_guard() })
    }

    /// Runs `serve` on the next worker.
    pub fn spawn<F: Future<Output = ()> + Send + 'static>(&self, serve: impl FnOnce(Arc<H>) -> F) {
        let worker = &self.all[self.next.fetch_add(1, Relaxed) % self.all.len()];
        worker.runtime.spawn(serve(Arc::clone(&worker.handler)));
    }
}
