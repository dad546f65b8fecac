//! Worker threads for HTTP, one per core. Each has its own connections to replicas, so that all work of a request
//! stays on one core.

use std::future::Future;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use tokio::runtime::{Builder, Handle};
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::proxy::Proxy;

/// Shorter than the usual timeouts of a request. Tokio wakes a thread whenever a new timer expires before all
/// others. With this timer always pending, requests rarely cause that.
const TICK_INTERVAL: Duration = Duration::from_secs(5);

/// Keeps a timer pending for ever; see [`TICK_INTERVAL`].
async fn tick() {
    loop {
        tokio::time::sleep(TICK_INTERVAL).await;
    }
}

struct Worker {
    runtime: Handle,
    proxy: Arc<Proxy>,
}

/// The worker threads. Dropping this stops them and the connections that they serve.
pub(crate) struct Workers {
    all: Vec<Worker>,
    next: AtomicUsize,
    _end: DropGuard,
}

impl Workers {
    /// Starts the threads, each with its own proxy from `make`.
    pub(crate) fn start(make: impl Fn() -> Proxy) -> io::Result<Self> {
        let end = CancellationToken::new();
        let count = std::thread::available_parallelism()?.get();
        let start = |_| {
            let (runtime, end) = (Builder::new_current_thread().enable_all().build()?, end.clone());
            let worker = Worker { runtime: runtime.handle().clone(), proxy: Arc::new(make()) };
            let run = move || runtime.block_on(end.run_until_cancelled(tick()));
            std::thread::Builder::new().name("router".to_owned()).spawn(run)?;
            Ok(worker)
        };
        let all = (0..count).map(start).collect::<io::Result<_>>()?;
        Ok(Self { all, next: AtomicUsize::new(0), _end: end.drop_guard() })
    }

    /// Runs `serve` on the next worker.
    pub(crate) fn spawn<F: Future<Output = ()> + Send + 'static>(&self, serve: impl FnOnce(Arc<Proxy>) -> F) {
        let worker = &self.all[self.next.fetch_add(1, Relaxed) % self.all.len()];
        worker.runtime.spawn(serve(Arc::clone(&worker.proxy)));
    }
}
