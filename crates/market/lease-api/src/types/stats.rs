//! What the replicas of a lease use.

use serde::{Deserialize, Serialize};

/// One measurement of a lease. Counters grow from a replica's start; two measurements give rates.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct LeaseStats {
    /// The running replicas, at most 64.
    pub replicas: Vec<ReplicaStats>,
}

/// What one replica uses; `null` where the provider cannot tell.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ReplicaStats {
    /// Name of the service.
    pub service: String,
    /// Number of the replica within its service, from 0.
    pub replica: u32,
    /// When the replica was measured, in milliseconds since 1970.
    pub at_ms: u64,
    /// Processor time since the replica's start, in microseconds.
    pub cpu_microseconds: Option<u64>,
    /// CPU that is rented for the replica, in thousandths of a core.
    pub cpu_limit_millicores: u32,
    /// Bytes of memory in use, without cached files.
    pub memory_bytes: Option<u64>,
    /// Bytes of memory that are rented for the replica.
    pub memory_limit_bytes: u64,
    /// Number of processes and threads in the replica.
    pub processes: Option<u64>,
    /// Bytes received from the network since the replica's start.
    pub received_bytes: Option<u64>,
    /// Bytes sent to the network since the replica's start.
    pub sent_bytes: Option<u64>,
    /// Usage of the replica's writable layer, at `/`, and of its volumes.
    pub disks: Vec<DiskStats>,
    /// Usage of each of the replica's GPUs.
    pub gpus: Vec<GpuStats>,
    /// The limits that the replica has reached.
    pub limits_hit: Vec<LimitHit>,
}

/// The use of one mount.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct DiskStats {
    /// Path of the mount in the replica.
    pub path: String,
    /// Bytes that the files in the mount take.
    pub used_bytes: u64,
    /// Bytes that can still be written to the mount.
    pub free_bytes: u64,
}

/// The use of one card.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct GpuStats {
    /// Percentage of the time in which the GPU was busy.
    pub busy_percent: Option<u8>,
    /// Bytes of the GPU's memory that are in use.
    pub memory_bytes: u64,
    /// Bytes of the GPU's memory in total.
    pub memory_limit_bytes: u64,
}

/// A limit that a replica has reached.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct LimitHit {
    /// Which limit was reached: `processes` or `disk`. More may be added.
    pub limit: String,
    /// A message that names the replica and the limit, and says what to do.
    pub message: String,
}
