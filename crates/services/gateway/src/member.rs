//! A replica as the gateway's requests and probes share it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering::SeqCst};

use iono_proxy::activity::Activity;
use tokio_util::sync::CancellationToken;

use crate::pool::Pool;
use crate::replica::{ProbePath, Replica, ReplicaHeader, ReplicaId};

/// A replica that was given to the gateway.
pub(crate) struct Member {
    id: AtomicU64,
    pub(crate) probe_path: Option<ProbePath>,
    pub(crate) header: Option<ReplicaHeader>,
    pub(crate) pool: Pool,
    /// When the replica last sent something for a visitor.
    pub(crate) activity: Activity,
    /// Ends its probes, connections and WebSockets.
    pub(crate) removed: CancellationToken,
    pub(crate) in_flight: AtomicUsize,
    /// Each [`LongRequest`] holds a clone.
    long_requests: Arc<()>,
    passes_probes: AtomicBool,
    has_failed: AtomicBool,
}

/// While this exists, the replica holds a request that can keep it from answering probes.
pub(crate) struct LongRequest {
    _counted: Arc<()>,
}

impl Member {
    pub(crate) fn new(replica: Replica) -> Self {
        let removed = CancellationToken::new();
        Self {
            id: AtomicU64::new(replica.id.0),
            probe_path: replica.probe_path,
            header: replica.header,
            pool: Pool::new(replica.connector, removed.clone()),
            activity: Activity::default(),
            removed,
            in_flight: AtomicUsize::new(0),
            long_requests: Arc::default(),
            passes_probes: AtomicBool::new(false),
            has_failed: AtomicBool::new(false),
        }
    }

    pub(crate) fn id(&self) -> ReplicaId {
        ReplicaId(self.id.load(SeqCst))
    }

    pub(crate) fn rename(&self, id: ReplicaId) {
        self.id.store(id.0, SeqCst);
    }

    pub(crate) fn passes_probes(&self) -> bool {
        self.passes_probes.load(SeqCst)
    }

    pub(crate) fn set_passes_probes(&self, passes: bool) {
        self.passes_probes.store(passes, SeqCst);
    }

    /// Whether the requests that it holds will probably get no answer.
    pub(crate) fn has_failed(&self) -> bool {
        self.has_failed.load(SeqCst)
    }

    pub(crate) fn set_has_failed(&self, has_failed: bool) {
        self.has_failed.store(has_failed, SeqCst);
    }

    pub(crate) fn count_long_request(&self) -> LongRequest {
        LongRequest { _counted: Arc::clone(&self.long_requests) }
    }

    pub(crate) fn has_long_request(&self) -> bool {
        Arc::strong_count(&self.long_requests) > 1
    }
}
