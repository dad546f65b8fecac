//! A replica as the gateway's requests and probes share it.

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
    /// When it last sent something for a visitor.
    pub(crate) activity: Activity,
    /// Ends its probes, connections and WebSockets.
    pub(crate) removed: CancellationToken,
    pub(crate) in_flight: AtomicUsize,
    passes_probes: AtomicBool,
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
            passes_probes: AtomicBool::new(false),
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
}
