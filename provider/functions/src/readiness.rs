//! Whether a node can run its function. The task that joins finds that out, and the other tasks read it here.

use std::sync::Arc;

use iono_function_protocol::wire::NodeStatus;
use iono_lease_api::ApiError;
use parking_lot::{Mutex, RwLock};

use crate::version::Version;
use crate::workload::Workload;

pub(crate) struct Readiness {
    version: Arc<Version>,
    workload: RwLock<Option<Arc<Workload>>>,
    status: Mutex<NodeStatus>,
}

impl Readiness {
    pub(crate) fn new(version: Arc<Version>) -> Self {
        let status = NodeStatus { waiting: Some("starts".to_owned()), ..NodeStatus::default() };
        Self { version, workload: RwLock::default(), status: Mutex::new(status) }
    }

    /// The runner in the lease. `None` unless the lease runs this version's manifest and the function is allowed.
    pub(crate) fn workload(&self) -> Option<Arc<Workload>> {
        self.workload.read().clone()
    }

    pub(crate) fn set_workload(&self, workload: Option<Arc<Workload>>) {
        *self.workload.write() = workload;
    }

    /// What the node says of itself, without its recent calls.
    pub(crate) fn status(&self) -> NodeStatus {
        self.status.lock().clone()
    }

    pub(crate) fn change_status(&self, change: impl FnOnce(&mut NodeStatus)) {
        change(&mut self.status.lock());
    }

    /// Fails unless the node can compute now. Peers that get this error do not wait for the node.
    pub(crate) fn require_ready(&self) -> Result<(), ApiError> {
        let is_runner_ready = self.status.lock().is_ready;
        if is_runner_ready && self.version.has_active_lease() {
            return Ok(());
        }
        Err(ApiError::unavailable("not_ready", "this node cannot run the function now", 1))
    }
}
