//! Tracks the workloads that are being started, stopped or copied. A lease is "held" while its tenant copies its
//! volumes. This is only the shared state; the module `lease::holds` takes the locks.

use std::collections::HashSet;

use iono_primitives::LeaseId;
use iono_runtime::LeaseLocks;
use parking_lot::Mutex;

/// The locks that let one task at a time start or stop each workload.
#[derive(Debug, Default)]
pub(crate) struct Holds {
    pub(crate) locks: LeaseLocks,
    pub(crate) held: Mutex<HashSet<LeaseId>>,
}

impl Holds {
    /// Whether the lease's tenant is copying its volumes.
    pub(crate) fn is_held(&self, lease: LeaseId) -> bool {
        self.held.lock().contains(&lease)
    }
}
