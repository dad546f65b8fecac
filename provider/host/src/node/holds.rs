//! The workloads that are being started, stopped or copied. The module `lease::holds` takes turns at them.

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
