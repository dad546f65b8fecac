//! The observed state of leases, and the capabilities of a runtime.

use std::net::IpAddr;
use std::time::Duration;

use iono_primitives::LeaseId;
use serde::{Deserialize, Serialize};

/// The observed state of one lease.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedLease {
    /// Id of the lease.
    pub lease: LeaseId,
    /// Hash of the manifest that was applied last; empty when only leftovers exist (a volume, a sealed manifest).
    pub manifest_hash: String,
    /// The services that have containers, by name.
    pub services: Vec<ObservedService>,
    /// Whether a sealed manifest is stored for this lease.
    pub has_manifest: bool,
}

impl ObservedLease {
    /// Whether every service has all its replicas of the last manifest ready. A stopped one may ask for none.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        !self.services.is_empty()
            && self.services.iter().all(|service| service.ready >= service.desired.max(1))
    }
}

/// The observed state of one service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedService {
    /// Name of the service.
    pub name: String,
    /// Number of replicas that the manifest asks for.
    pub desired: u32,
    /// Replicas whose ports accept connections (or that run, when they have none).
    pub ready: u32,
    /// All containers; more than `desired` during an update.
    pub replicas: Vec<Replica>,
}

impl ObservedService {
    /// The addresses for the router: those of ready replicas.
    #[must_use]
    pub fn addresses(&self) -> Vec<IpAddr> {
        self.replicas.iter().filter(|r| r.state == ReplicaState::Ready).filter_map(|r| r.address).collect()
    }
}

/// One container.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replica {
    /// The engine's id.
    pub id: String,
    /// 0-based number within the service.
    pub index: u32,
    /// The state of the container.
    pub state: ReplicaState,
    /// Address on the lease's own network, reachable from the host; it never changes during the container's life.
    pub address: Option<IpAddr>,
    /// Restarts by the engine.
    pub restarts: u32,
    /// Start of the current run, milliseconds since 1970.
    pub started_at: Option<u64>,
    /// How the previous run ended.
    pub last_exit: Option<Exit>,
    /// Exits in a row without a run of [`STABLE_AFTER`] between them; `None` once it runs for that long.
    pub crashes: Option<Crashes>,
    /// What the engine waits for before it can start the replica, such as an image or a node with free resources.
    pub waits_for: Option<String>,
    /// The image's digest, resolved at the first start.
    pub image_digest: String,
    /// Hash of the newest manifest that describes this container.
    pub manifest_hash: String,
}

/// A process that runs for this long is stable: earlier exits do not count any more.
pub const STABLE_AFTER: Duration = Duration::from_secs(60);

/// Exits of a replica in quick succession.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Crashes {
    /// Number of exits in a row.
    pub count: u32,
    /// Time of the first of these exits, in milliseconds since 1970.
    pub since: u64,
}

impl Crashes {
    /// Counts one more exit, at `at`, after a run that began at `started`.
    #[must_use]
    pub fn after_exit(previous: Option<Self>, started: Option<u64>, at: u64) -> Self {
        let ran_for = started.map_or(0, |started| at.saturating_sub(started));
        match previous {
            Some(previous) if u128::from(ran_for) < STABLE_AFTER.as_millis() => {
                Self { count: previous.count.saturating_add(1), ..previous }
            }
            _ => Self { count: 1, since: at },
        }
    }

    /// Whether earlier exits do not count any more, since the current run is stable.
    #[must_use]
    pub fn are_over(started: Option<u64>, now: u64) -> bool {
        started.is_some_and(|started| u128::from(now.saturating_sub(started)) >= STABLE_AFTER.as_millis())
    }
}

/// A replica's state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ReplicaState {
    /// Created, not started.
    Created,
    /// Runs, but does not accept connections yet.
    Starting,
    /// Accepts connections.
    Ready,
    /// Ended; the engine waits before it starts it again.
    Restarting,
    /// Ended for good.
    Exited,
}

/// How a container's process ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exit {
    /// Exit code; 128 + signal when killed.
    pub code: i64,
    /// Why the process ended.
    pub reason: ExitReason,
    /// When the process ended, in milliseconds since 1970.
    pub at: u64,
}

/// Why a process ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExitReason {
    /// The process ended by itself with code 0.
    Completed,
    /// The process ended by itself with another code, or by a signal of its own.
    Failed,
    /// It used more memory than its limit.
    OutOfMemory,
    /// It wrote more than its disk limit and was stopped for it.
    DiskQuota,
    /// The process could not be started (missing program, missing mount).
    CannotStart,
}

impl std::fmt::Display for ExitReason {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Completed => "completed",
            Self::Failed => "failed",
            Self::OutOfMemory => "out of memory: raise the memory of the service",
            Self::DiskQuota => "disk quota exceeded: raise the storage of the service",
            Self::CannotStart => "the process could not be started",
        })
    }
}

/// A limit that a provider promises to enforce.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Limit {
    /// CPU time.
    Cpu,
    /// Memory, no swap.
    Memory,
    /// Processes.
    Pids,
    /// The writable layer.
    EphemeralDisk,
    /// Size of volumes.
    VolumeSize,
    /// No access to private networks, the host and other leases.
    Egress,
    /// Secrets only in memory.
    SecretFiles,
    /// GPUs assigned by device.
    Gpu,
    /// A kernel of their own for containers, if the settings ask for it.
    Sandbox,
}

/// Whether a limit is enforced here.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Enforcement {
    /// The limit that this entry is about.
    pub limit: Limit,
    /// Whether the runtime enforces it on this node.
    pub enforced: bool,
    /// How it is enforced, or what is missing and how to get it.
    pub note: String,
}

/// Version and capabilities of the engine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Capabilities {
    /// `docker` or `kubernetes`.
    pub engine: String,
    /// The engine's version.
    pub version: String,
    /// Its API's version.
    pub api_version: String,
    /// Kernel, storage driver, cgroup version, as text.
    pub details: Vec<String>,
    /// Every limit and whether it is enforced.
    pub limits: Vec<Enforcement>,
}

/// A permission on the engine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Right {
    /// The action in the engine's terms, such as `create namespaces`.
    pub what: String,
    /// Whether it is granted to this account.
    pub granted: bool,
}

impl Capabilities {
    /// Whether `limit` is enforced.
    #[must_use]
    pub fn enforces(&self, limit: Limit) -> bool {
        self.limits.iter().any(|e| e.limit == limit && e.enforced)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_exits_after_short_runs_are_counted_together() {
        let first = Crashes::after_exit(None, Some(0), 2_000);
        assert_eq!(first, Crashes { count: 1, since: 2_000 });
        let second = Crashes::after_exit(Some(first), Some(3_000), 5_000);
        assert_eq!(second, Crashes { count: 2, since: 2_000 });
        let late = Crashes::after_exit(Some(second), Some(6_000), 66_000);
        assert_eq!(late, Crashes { count: 1, since: 66_000 });
        assert!(Crashes::are_over(Some(0), 60_000) && !Crashes::are_over(Some(1), 60_000));
        assert!(!Crashes::are_over(None, 60_000));
    }
}
