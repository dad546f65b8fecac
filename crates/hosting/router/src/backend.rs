//! The replicas of one service: load balancing, requests in flight, and draining of removed replicas.
//!
//! A removed replica gets no new requests, and is *drained* once those in flight have ended.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering::SeqCst};
use std::time::{Duration, Instant};

use tokio::sync::{Notify, watch};

/// For how long a replica is avoided after a failed connection, unless it is the only one.
const FAILURE_PENALTY: Duration = Duration::from_secs(1);

/// One replica.
#[derive(Debug)]
pub(crate) struct Backend {
    pub(crate) ip: IpAddr,
    /// The number of its [`InFlight`] guards.
    in_flight: AtomicUsize,
    /// Whether the replica no longer belongs to its service.
    removed: AtomicBool,
    /// Is notified when the replica is removed, and when its last request ends after that.
    changed: Notify,
    /// When a connection to it last failed, as [`ReplicaPool::elapsed_millis`]; 0 if none has.
    failed_at: AtomicU64,
}

/// A request or connection in flight to a replica. The replica counts as drained only when all of these are
/// dropped.
#[derive(Debug)]
pub(crate) struct InFlight(pub(crate) Arc<Backend>);

impl Drop for InFlight {
    fn drop(&mut self) {
        let was_last = self.0.in_flight.fetch_sub(1, SeqCst) == 1;
        if was_last && self.0.removed.load(SeqCst) {
            self.0.changed.notify_waiters();
        }
    }
}

impl InFlight {
    /// Waits until the replica is removed from its service.
    pub(crate) async fn removed(&self) {
        loop {
            let changed = self.0.changed.notified();
            if self.0.removed.load(SeqCst) {
                return;
            }
            changed.await;
        }
    }
}

impl Backend {
    fn new(ip: IpAddr) -> Self {
        Self {
            ip,
            in_flight: AtomicUsize::new(0),
            removed: AtomicBool::new(false),
            changed: Notify::new(),
            failed_at: AtomicU64::new(0),
        }
    }

    /// Increments the counter before it checks `removed`, while [`ReplicaPool::replace`] sets `removed` before it
    /// checks the counter. So one of the two always sees the other, and no request starts on a replica that is
    /// about to be stopped.
    fn start_request(self: &Arc<Self>) -> Option<InFlight> {
        self.in_flight.fetch_add(1, SeqCst);
        let guard = InFlight(Arc::clone(self));
        (!self.removed.load(SeqCst)).then_some(guard)
    }

    async fn drained(&self) {
        loop {
            let changed = self.changed.notified();
            if self.in_flight.load(SeqCst) == 0 {
                return;
            }
            changed.await;
        }
    }
}

/// The replicas of one service.
#[derive(Debug)]
pub(crate) struct ReplicaPool {
    backends: watch::Sender<Arc<[Arc<Backend>]>>,
    /// Where the next search among the replicas begins.
    next_index: AtomicUsize,
    created: Instant,
}

impl ReplicaPool {
    pub(crate) fn new() -> Self {
        Self {
            backends: watch::Sender::new(Arc::from([])),
            next_index: AtomicUsize::new(0),
            created: Instant::now(),
        }
    }

    /// Replaces the replicas. Returns those that were removed.
    pub(crate) fn replace(&self, replicas: &[IpAddr]) -> Vec<Arc<Backend>> {
        let mut removed = Vec::new();
        self.backends.send_modify(|backends| {
            let next = replicas.iter().map(|ip| {
                let same = backends.iter().find(|backend| backend.ip == *ip);
                same.map_or_else(|| Arc::new(Backend::new(*ip)), Arc::clone)
            });
            let next: Arc<[_]> = next.collect();
            removed = backends.iter().filter(|old| !replicas.contains(&old.ip)).map(Arc::clone).collect();
            *backends = next;
        });
        for backend in &removed {
            backend.removed.store(true, SeqCst);
            backend.changed.notify_waiters();
        }
        removed
    }

    /// Waits at most `limit` until nothing is in flight to the `removed` replicas.
    pub(crate) async fn drain(removed: &[Arc<Backend>], limit: Duration) {
        let all = async {
            for backend in removed {
                backend.drained().await;
            }
        };
        // What is still in flight after the limit is aborted when the container stops.
        let _ = tokio::time::timeout(limit, all).await;
    }

    /// The untried replica with the fewest requests in flight. Waits up to `timeout` when there is no replica.
    pub(crate) async fn acquire(&self, tried: &[IpAddr], timeout: Duration) -> Option<InFlight> {
        if let Some(guard) = self.pick(&self.backends.borrow(), tried) {
            return Some(guard);
        }
        let mut backends = self.backends.subscribe();
        let wait = async {
            loop {
                let current = Arc::clone(&backends.borrow_and_update());
                if let Some(guard) = self.pick(&current, tried) {
                    return Some(guard);
                }
                // Waiting makes sense only while the service has no replicas at all, not when all of them were
                // tried.
                let all_were_tried = current.iter().all(|backend| tried.contains(&backend.ip));
                if !current.is_empty() && all_were_tried {
                    return None;
                }
                backends.changed().await.ok()?;
            }
        };
        tokio::time::timeout(timeout, wait).await.ok().flatten()
    }

    /// Starts a request on the least busy untried replica, preferring those without a recent failure. The search begins
    /// one place further each time, so that equally busy replicas take turns.
    fn pick(&self, backends: &[Arc<Backend>], tried: &[IpAddr]) -> Option<InFlight> {
        let next_index = self.next_index.fetch_add(1, SeqCst);
        let count = backends.len();
        let rotated = (0..count).map(|step| &backends[(next_index + step) % count]);
        let untried = rotated.filter(|backend| !tried.contains(&backend.ip));
        let best =
            untried.min_by_key(|backend| (self.is_penalised(backend), backend.in_flight.load(SeqCst)))?;
        best.start_request()
    }

    /// Milliseconds since the pool was made, plus one, so that 0 can mean "never".
    fn elapsed_millis(&self) -> u64 {
        u64::try_from(self.created.elapsed().as_millis()).unwrap_or(u64::MAX).saturating_add(1)
    }

    fn is_penalised(&self, backend: &Backend) -> bool {
        let failed_at = backend.failed_at.load(SeqCst);
        let has_never_failed = failed_at == 0;
        if has_never_failed {
            return false;
        }
        let since_failure = Duration::from_millis(self.elapsed_millis().saturating_sub(failed_at));
        since_failure < FAILURE_PENALTY
    }

    /// Records that a connection to this replica failed.
    pub(crate) fn record_failure(&self, backend: &Backend) {
        backend.failed_at.store(self.elapsed_millis(), SeqCst);
    }
}

/// The search of one request or connection for a replica that accepts it.
#[derive(Debug)]
pub(crate) struct Search {
    /// The replicas that are not chosen again.
    tried: Vec<IpAddr>,
    /// Those of the tried replicas that did not accept a connection in time.
    timed_out: Vec<IpAddr>,
    tries: usize,
    started: tokio::time::Instant,
    timeout: Duration,
}

impl Search {
    /// `timeout` limits the wait for a replica while there is none, and the retries of replicas that did not
    /// respond.
    pub(crate) fn new(timeout: Duration) -> Self {
        let started = tokio::time::Instant::now();
        Self { tried: Vec::new(), timed_out: Vec::new(), tries: 0, started, timeout }
    }

    /// The next replica. When all were tried, those that timed out are tried again, since a service whose accept
    /// queue was full has not refused the connection.
    pub(crate) async fn next(&mut self, pool: &ReplicaPool) -> Option<InFlight> {
        let mut found = pool.acquire(&self.tried, self.timeout).await;
        if found.is_none() && self.may_retry_timed_out() {
            self.tried.retain(|ip| !self.timed_out.contains(ip));
            self.timed_out.clear();
            found = pool.acquire(&self.tried, self.timeout).await;
        }
        let found = found?;
        self.tried.push(found.0.ip);
        self.tries += 1;
        Some(found)
    }

    fn may_retry_timed_out(&self) -> bool {
        !self.timed_out.is_empty() && self.elapsed() < self.timeout
    }

    /// Records that a connection attempt to a replica timed out.
    pub(crate) fn record_timeout(&mut self, replica: &Backend) {
        self.timed_out.push(replica.ip);
    }

    /// Number of attempts, including repeated ones.
    pub(crate) fn tries(&self) -> usize {
        self.tries
    }

    pub(crate) fn elapsed(&self) -> Duration {
        self.started.elapsed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ip(last: u8) -> IpAddr {
        IpAddr::from([127, 0, 0, last])
    }

    #[tokio::test]
    async fn takes_turns_and_prefers_the_idle() {
        let pool = ReplicaPool::new();
        pool.replace(&[ip(1), ip(2)]);
        let first = pool.acquire(&[], Duration::ZERO).await.unwrap();
        let second = pool.acquire(&[], Duration::ZERO).await.unwrap();
        assert_ne!(first.0.ip, second.0.ip);
        pool.record_failure(&first.0);
        drop((first, second));
        let picks: Vec<_> =
            futures::future::join_all((0..4).map(|_| pool.acquire(&[], Duration::ZERO))).await;
        assert!(picks.iter().flatten().any(|guard| guard.0.ip == ip(2)));
    }

    #[tokio::test]
    async fn drains_when_the_last_guard_goes() {
        let pool = ReplicaPool::new();
        pool.replace(&[ip(1)]);
        let guard = pool.acquire(&[], Duration::ZERO).await.unwrap();
        let removed = pool.replace(&[ip(2)]);
        let start = Instant::now();
        let release = async {
            tokio::time::sleep(Duration::from_millis(50)).await;
            drop(guard);
        };
        let longest = Duration::from_secs(60);
        tokio::join!(ReplicaPool::drain(&removed, longest), release);
        assert!((Duration::from_millis(50)..longest).contains(&start.elapsed()));
        assert_eq!(pool.acquire(&[], Duration::ZERO).await.unwrap().0.ip, ip(2));
    }

    #[tokio::test]
    async fn holds_until_a_replica_comes() {
        let pool = ReplicaPool::new();
        let come = async {
            tokio::time::sleep(Duration::from_millis(30)).await;
            pool.replace(&[ip(9)]);
        };
        let (got, ()) = tokio::join!(pool.acquire(&[], Duration::from_secs(60)), come);
        assert_eq!(got.unwrap().0.ip, ip(9));
        assert!(pool.acquire(&[ip(9)], Duration::from_secs(5)).await.is_none());
    }
}
