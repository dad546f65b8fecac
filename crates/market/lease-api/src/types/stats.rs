//! What the replicas of a lease use.

use serde::{Deserialize, Serialize};

/// One measurement of a lease. Counters grow from a replica's start; two measurements give rates.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct LeaseStats {
    /// The running replicas, at most 64.
    pub replicas: Vec<ReplicaStats>,
}

/// What one replica uses; `null` where the provider cannot tell.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct ReplicaStats {
    /// Its service.
    pub service: String,
    /// Its number.
    pub replica: u32,
    /// When it was measured, milliseconds since 1970.
    pub at_ms: u64,
    /// Processor time so far.
    pub cpu_microseconds: Option<u64>,
    /// The rented processors.
    pub cpu_limit_millicores: u32,
    /// Memory in use, without cached files.
    pub memory_bytes: Option<u64>,
    /// The rented memory.
    pub memory_limit_bytes: u64,
    /// Processes and threads.
    pub processes: Option<u64>,
    /// Network traffic so far.
    pub received_bytes: Option<u64>,
    /// Network traffic so far.
    pub sent_bytes: Option<u64>,
    /// Its writable layer at `/`, and its volumes.
    pub disks: Vec<DiskStats>,
    /// Its cards.
    pub gpus: Vec<GpuStats>,
    /// The limits that it has reached.
    pub limits_hit: Vec<LimitHit>,
}

/// The use of one mount.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct DiskStats {
    /// Its path in the replica.
    pub path: String,
    /// Size of its files.
    pub used_bytes: u64,
    /// What can be added.
    pub free_bytes: u64,
}

/// The use of one card.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct GpuStats {
    /// Share of the time in which it was busy.
    pub busy_percent: Option<u8>,
    /// Its memory in use.
    pub memory_bytes: u64,
    /// All its memory.
    pub memory_limit_bytes: u64,
}

/// A limit that a replica has reached.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct LimitHit {
    /// `processes` or `disk`. More may be added.
    pub limit: String,
    /// The replica, the limit, and what to do.
    pub message: String,
}
