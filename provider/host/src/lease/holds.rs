//! Keeps a workload from being started or changed while its tenant copies its volumes.
//!
//! A hold lives only in memory, and only as long as its request. So whatever interrupts a snapshot, the next pass starts
//! the workload again.

use std::sync::Arc;

use iono_primitives::LeaseId;
use tokio::sync::OwnedMutexGuard;

use crate::node::HostNode;

/// The right to start or stop a lease's workload, until it is dropped.
pub(crate) struct Turn {
    node: Arc<HostNode>,
    lease: LeaseId,
    _lock: OwnedMutexGuard<()>,
}

impl Turn {
    /// Waits until all earlier turns are over.
    pub(crate) async fn wait(node: &Arc<HostNode>, lease: LeaseId) -> Self {
        Self { _lock: node.holds.locks.lock(lease).await, node: Arc::clone(node), lease }
    }

    /// A turn for a copy of the volumes, during which the reconciler attempts no start.
    pub(crate) async fn hold(node: &Arc<HostNode>, lease: LeaseId) -> Self {
        let turn = Self::wait(node, lease).await;
        node.holds.held.lock().insert(lease);
        turn
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.node.holds.locks.forget(self.lease);
        if self.node.holds.held.lock().remove(&self.lease) {
            self.node.leases_changed.notify_one();
        }
    }
}

/// Whether a lease must not start before its tenant has restored its volumes.
pub(crate) fn awaits_restore(node: &HostNode, lease: LeaseId) -> bool {
    node.market().leases().get(&lease).is_some_and(|known| known.awaits_restore)
}
