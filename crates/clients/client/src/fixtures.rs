//! Lease and service statuses for unit tests.

use iono_lease_api::{LeaseStatus, ServiceStatus};
use iono_primitives::{LeaseId, LeaseState};

/// An active lease with these services.
pub(crate) fn lease(services: Vec<ServiceStatus>) -> LeaseStatus {
    LeaseStatus {
        volumes_kept_until: None,
        lease: LeaseId(7),
        state: LeaseState::Active,
        close_reason: None,
        paused_reason: None,
        started_at: None,
        ends_at: None,
        seconds_left: 0,
        manifest_hash: None,
        services,
        warnings: Vec::new(),
    }
}

/// A service with this number of desired and ready replicas and no problem.
pub(crate) fn service(desired: u32, ready: u32) -> ServiceStatus {
    ServiceStatus {
        name: "app".into(),
        desired,
        ready,
        restarts: 0,
        last_exit: None,
        urls: Vec::new(),
        ports: Vec::new(),
        ips: Vec::new(),
        replicas: Vec::new(),
        problem: None,
        crash_warning: None,
        volumes_restored_to: None,
    }
}
