//! What is wrong with this host. Every part that finds a fault reports it here. Billing, bids, `/readyz` and the
//! status that tenants see all read it here, so they cannot disagree.

use std::collections::BTreeMap;

use iono_primitives::LeaseId;
use iono_telemetry::{Check, Health};
use iono_time::Timestamp;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

/// What a fault is about. Causes come before their consequences, since the first fault is the one that is named.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// The container engine does not answer.
    Engine,
    /// The runtime's folder or a persistent volume is missing.
    Volumes,
    /// The registry names another endpoint or TLS key, so tenants cannot reach their leases.
    Record,
    /// The registry names another hot key.
    HotKey,
    /// The endpoint's name does not resolve.
    Names,
    /// The daemon's own files are missing or cannot be used.
    Files,
    /// A disk is nearly full.
    Disk,
    /// The provider's own trial container does not start.
    Containers,
    /// Leases do not work on this kind of engine.
    EngineKind,
    /// Leases are not kept apart.
    Isolation,
    /// The engine's limits are not enforced.
    Limits,
    /// A workload that has run on this machine fails, although the trial container may start.
    Workloads,
    /// Some cards are withdrawn.
    Gpus,
}

impl Subject {
    const ALL: [Self; 13] = [
        Self::Engine,
        Self::Volumes,
        Self::Record,
        Self::HotKey,
        Self::Names,
        Self::Files,
        Self::Disk,
        Self::Containers,
        Self::EngineKind,
        Self::Isolation,
        Self::Limits,
        Self::Workloads,
        Self::Gpus,
    ];

    /// The subject's name in `/readyz` and in the metrics.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Engine => "engine",
            Self::Volumes => "volumes",
            Self::Record => "record",
            Self::HotKey => "hot_key",
            Self::Names => "names",
            Self::Files => "files",
            Self::Disk => "disk",
            Self::Containers => "containers",
            Self::EngineKind => "engine_kind",
            Self::Isolation => "isolation",
            Self::Limits => "limits",
            Self::Workloads => "workloads",
            Self::Gpus => "gpus",
        }
    }

    /// Whether no lease is billed, not even one whose containers run. Nothing that a tenant can cause belongs here,
    /// such as a full disk.
    fn stops_all_billing(self) -> bool {
        matches!(self, Self::Engine | Self::Record)
    }

    /// Whether a fault of this subject stops bids. A withdrawn card leaves the offer, and the rest of the machine is
    /// still for rent.
    fn stops_bids(self) -> bool {
        self != Self::Gpus
    }
}

/// One fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    /// What failed, and what the owner has to do.
    pub message: String,
    /// When the fault was first reported, by this machine's clock.
    pub since: Timestamp,
    /// The leases that the fault stops, if its subject does not stop all.
    pub leases: Vec<LeaseId>,
}

/// A trial container that did not start.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedTrial {
    /// The id of the card that the container had, if any.
    pub card: Option<String>,
    /// The lease for which the container was started. On a cluster, that tells the machine.
    pub beside: LeaseId,
    /// What failed.
    pub message: String,
}

enum Finding {
    Unchecked,
    Failed(Fault),
}

impl Finding {
    fn describe(&self, subject: Subject) -> String {
        match self {
            Self::Unchecked => format!("the check `{}` has not run yet", subject.name()),
            Self::Failed(fault) => fault.message.clone(),
        }
    }
}

/// The present faults of a host.
#[derive(Default)]
pub struct Faults(Mutex<State>);

#[derive(Default)]
struct State {
    /// The present finding of each subject. A subject that is in order has no entry.
    findings: BTreeMap<Subject, Finding>,
    checks: BTreeMap<Subject, Check>,
    repairs: u64,
}

impl State {
    fn publish(&self, subject: Subject) {
        let finding = self.findings.get(&subject);
        let has_failed = matches!(finding, Some(Finding::Failed(_)));
        metrics::gauge!("iono_host_fault", "check" => subject.name()).set(f64::from(has_failed));
        let Some(check) = self.checks.get(&subject) else { return };
        match finding {
            Some(finding) => check.fail(finding.describe(subject)),
            None => check.ok(),
        }
    }
}

impl Faults {
    /// Shows every subject as a check of `/readyz` from now on.
    pub fn show_in(&self, health: &Health) {
        let mut state = self.0.lock();
        for subject in Subject::ALL {
            state.checks.insert(subject, health.check(subject.name()));
            state.publish(subject);
        }
    }

    /// Holds back bids and readiness until the subject's first report. Billing goes on.
    pub fn await_check(&self, subject: Subject) {
        let mut state = self.0.lock();
        state.findings.insert(subject, Finding::Unchecked);
        state.publish(subject);
    }

    /// Reports a subject's problem, or with `None` that it is in order.
    pub fn set(&self, subject: Subject, problem: Option<String>) {
        self.set_for_leases(subject, problem, Vec::new());
    }

    /// Reports a problem that stops these leases; otherwise like [`Faults::set`].
    pub fn set_for_leases(&self, subject: Subject, problem: Option<String>, leases: Vec<LeaseId>) {
        let mut state = self.0.lock();
        let failed_since = match state.findings.remove(&subject) {
            Some(Finding::Failed(fault)) => Some(fault.since),
            Some(Finding::Unchecked) | None => None,
        };
        if let Some(message) = problem {
            let since = failed_since.unwrap_or_else(Timestamp::now);
            state.findings.insert(subject, Finding::Failed(Fault { message, since, leases }));
        } else if failed_since.is_some() {
            state.repairs += 1;
        }
        state.publish(subject);
    }

    /// The fault of one subject.
    #[must_use]
    pub fn get(&self, subject: Subject) -> Option<Fault> {
        match self.0.lock().findings.get(&subject)? {
            Finding::Failed(fault) => Some(fault.clone()),
            Finding::Unchecked => None,
        }
    }

    /// The fault for which a lease is not billed, even if its containers run.
    #[must_use]
    pub fn outage(&self, lease: LeaseId) -> Option<Fault> {
        Subject::ALL.into_iter().find_map(|subject| {
            self.get(subject).filter(|fault| subject.stops_all_billing() || fault.leases.contains(&lease))
        })
    }

    /// Why this host must not bid.
    #[must_use]
    pub fn bid_blocker(&self) -> Option<String> {
        let state = self.0.lock();
        let blockers = state.findings.iter().filter(|(subject, _)| subject.stops_bids());
        // A fault says more than a check that is still to come.
        let (subject, finding) = blockers.min_by_key(|(_, finding)| matches!(finding, Finding::Unchecked))?;
        Some(finding.describe(*subject))
    }

    /// How many faults have ended. When it grows, what failed is worth another try.
    #[must_use]
    pub fn repairs(&self) -> u64 {
        self.0.lock().repairs
    }
}

#[cfg(test)]
mod tests;
