//! The status of a lease.

use alloy_primitives::B256;
use iono_primitives::{CloseReason, LeaseId, LeaseState};
use serde::{Deserialize, Serialize};

/// State, services, addresses and remaining paid time of a lease.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct LeaseStatus {
    /// Id of the lease.
    #[cfg_attr(test, schemars(with = "u64"))]
    pub lease: LeaseId,
    /// The lease's state on chain: `pending`, `active`, `paused` or `closed`.
    #[cfg_attr(test, schemars(with = "String"))]
    pub state: LeaseState,
    /// Why the lease was closed.
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    pub close_reason: Option<CloseReason>,
    /// Why the lease is paused.
    pub paused_reason: Option<PausedReason>,
    /// First billed second, unix time.
    pub started_at: Option<u64>,
    /// End of the paid time, unix time by the chain's clock.
    pub ends_at: Option<u64>,
    /// Seconds of paid time left.
    pub seconds_left: u64,
    /// Hash of the manifest that runs; absent before one was sent.
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    pub manifest_hash: Option<B256>,
    /// The lease's services, sorted by name.
    pub services: Vec<ServiceStatus>,
    /// Warnings that the paid time ends soon.
    pub warnings: Vec<MoneyWarning>,
    /// Until when the persistent volumes of an ended lease can be read, unix time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volumes_kept_until: Option<u64>,
}

/// Why a lease is paused and not billed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum PausedReason {
    /// The provider lost the manifest: `iono` sends it again.
    AwaitingManifest,
    /// The machine that runs the lease cannot be reached; the lease resumes when it returns.
    NodeLost,
    /// An arbiter has paused the lease.
    Arbiter,
}

/// One service of the manifest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ServiceStatus {
    /// Name of the service.
    pub name: String,
    /// Number of replicas that the manifest asks for.
    pub desired: u32,
    /// Number of replicas that are ready for requests.
    pub ready: u32,
    /// Number of restarts, summed over all replicas.
    pub restarts: u32,
    /// The most recent exit of one of the service's replicas.
    pub last_exit: Option<LastExit>,
    /// The HTTP and HTTPS URLs of the service.
    pub urls: Vec<String>,
    /// TCP and UDP ports on the provider's address.
    pub ports: Vec<PortStatus>,
    /// IP addresses that are leased for the service.
    pub ips: Vec<String>,
    /// The state of each container of the service.
    pub replicas: Vec<ReplicaStatus>,
    /// Why the service does not run as the manifest requires; absent when it does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<Problem>,
    /// Present when the service crashes repeatedly, for which the lease may be closed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crash_warning: Option<CrashWarning>,
    /// Present for a week after the provider has restored its persistent volumes from a backup: the time of that
    /// backup, in unix seconds. What was written later is lost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volumes_restored_to: Option<u64>,
}

/// Why a service does not run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Problem {
    /// The kind of problem: `image_unavailable`, `refused`, `no_answer`, `exited`, `starting` or `not_ready`. More
    /// codes may be added.
    pub code: String,
    /// A message with details, such as the registry's error, the port or the last exit.
    pub message: String,
}

impl Problem {
    /// The image cannot be fetched.
    pub const IMAGE_UNAVAILABLE: &str = "image_unavailable";
    /// The manifest requires something that the provider does not support or does not have.
    pub const REFUSED: &str = "refused";
    /// A replica runs, but a port of the manifest does not accept connections.
    pub const NO_ANSWER: &str = "no_answer";
    /// The service's process has ended.
    pub const EXITED: &str = "exited";
    /// The image is being fetched or the container created.
    pub const STARTING: &str = "starting";
    /// The provider cannot serve the lease.
    pub const PROVIDER_FAULT: &str = "provider_fault";
    /// The image's registry is busy or down.
    pub const REGISTRY_UNAVAILABLE: &str = "registry_unavailable";
    /// The service starts when the tenant has restored the lease's volumes.
    pub const AWAITING_RESTORE: &str = "awaiting_restore";
    /// Anything else that keeps the service from running.
    pub const NOT_READY: &str = "not_ready";
}

/// A service that crashes repeatedly.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct CrashWarning {
    /// Number of consecutive crashes, without a run of at least a minute between them.
    pub crashes: u32,
    /// Number of crashes at which the provider closes the lease.
    pub limit: u32,
    /// A message that says what happens to the lease.
    pub message: String,
}

/// A public port.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct PortStatus {
    /// The port on which the container listens.
    pub container_port: u16,
    /// The port's protocol: `tcp` or `udp`.
    pub protocol: String,
    /// The host to which clients connect.
    pub host: String,
    /// The port on `host` to which clients connect.
    pub port: u16,
}

/// One container.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ReplicaStatus {
    /// Number within the service, from 0.
    pub index: u32,
    /// The state of the container.
    pub state: ReplicaState,
    /// Number of restarts of this container.
    pub restarts: u32,
    /// Start of the present run, milliseconds since 1970.
    pub started_at_ms: Option<u64>,
    /// The image's digest, resolved at the first start.
    pub image_digest: String,
    /// How the container's previous run ended.
    pub last_exit: Option<LastExit>,
}

/// A container's state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ReplicaState {
    /// Created, not started.
    Created,
    /// Runs, does not accept connections yet.
    Starting,
    /// Runs and is ready for requests.
    Ready,
    /// Ended; started again after a while.
    Restarting,
    /// Ended for good.
    Exited,
}

/// How a process ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct LastExit {
    /// Exit code; 128 + signal when killed.
    pub code: i64,
    /// Why the process ended, in words.
    pub reason: String,
    /// When the process ended, in milliseconds since 1970.
    pub at_ms: u64,
}

/// A warning that the paid time ends soon.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct MoneyWarning {
    /// The threshold that was passed: 24, 6 or 1 hours.
    pub hours: u32,
    /// A message with the command that extends the lease.
    pub message: String,
}

impl MoneyWarning {
    /// The hours before the end at which tenants are warned.
    pub const THRESHOLDS: [u32; 3] = [1, 6, 24];

    /// [`MoneyWarning::for_lease`], but only in the last quarter of a lease that is paid for `duration` seconds. So a
    /// lease of one hour gets no warning until 15 minutes are left.
    #[must_use]
    pub fn in_proportion(lease: LeaseId, seconds_left: u64, duration: u32) -> Option<Self> {
        Self::for_lease(lease, seconds_left).filter(|_| seconds_left <= u64::from(duration) / 4)
    }

    /// The warning for the lowest threshold above `seconds_left`, if any.
    #[must_use]
    pub fn for_lease(lease: LeaseId, seconds_left: u64) -> Option<Self> {
        let hours = Self::THRESHOLDS.into_iter().find(|hours| seconds_left < u64::from(*hours) * 3_600)?;
        let minutes = seconds_left / 60;
        let left = if minutes < 120 { format!("{minutes} min") } else { format!("{} h", minutes / 60) };
        let message = format!("lease {lease} ends in {left}; `iono extend {lease} 24h` pays for another day");
        Some(Self { hours, message })
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn a_short_lease_is_warned_in_its_last_quarter() {
        let warns = |left, duration| MoneyWarning::in_proportion(LeaseId(1), left, duration).is_some();
        assert_eq!([3_599, 901, 900].map(|left| warns(left, 3_600)), [false, false, true]);
        assert_eq!([86_400, 86_399].map(|left| warns(left, 30 * 86_400)), [false, true]);
    }

    #[test]
    fn the_nearest_threshold_warns() {
        let hours = |seconds| MoneyWarning::for_lease(LeaseId(1), seconds).map(|warning| warning.hours);
        assert_eq!(hours(24 * 3_600), None);
        assert_eq!(hours(24 * 3_600 - 1), Some(24));
        assert_eq!(hours(6 * 3_600), Some(24));
        assert_eq!(hours(6 * 3_600 - 1), Some(6));
        assert_eq!(hours(3_600), Some(6));
        assert_eq!(hours(59 * 60), Some(1));
        assert_eq!(hours(0), Some(1));
        let warning = MoneyWarning::for_lease(LeaseId(7), 59 * 60).unwrap();
        assert_eq!(warning.message, "lease 7 ends in 59 min; `iono extend 7 24h` pays for another day");
    }
}
