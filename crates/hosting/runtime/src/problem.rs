//! What is wrong with an engine or its disks now. A daemon fails a health check for each problem, and does not bid.

use iono_primitives::LeaseId;

/// A fault of the provider's machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// The kind of fault.
    pub kind: ProblemKind,
    /// What is wrong, and what the machine's owner can do.
    pub message: String,
    /// The leases that cannot be served because of it, even if their containers still run.
    pub leases: Vec<LeaseId>,
}

/// What a [`Problem`] is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProblemKind {
    /// The runtime's folder or a persistent volume is not where it was.
    DataMissing,
    /// The engine cannot measure what containers have written.
    DiskLimits,
    /// Leases do not work on this kind of engine.
    UnsupportedEngine,
}
