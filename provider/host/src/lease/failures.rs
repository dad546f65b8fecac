//! Decides whose fault it is that a workload does not start, on which it depends whether its tenant pays.
//!
//! An engine's error does not tell a broken machine from a wrong command. So after a failed start the host starts a
//! trial container of its own: if that fails too, the machine is at fault. The error is stored with the lease. `cause`
//! judges it anew in each pass, together with the host's present faults.
//!
//! The causes lead to three kinds of billing, if no process of the lease runs. `Machine`, `Card` and `Engine` are the
//! provider's fault, and free for as long as they last. A tenant could have caused `Registry` and `Unexplained`, so
//! they are free only for a limited time. For all others the tenant pays. A *card* is a GPU.

use iono_primitives::LeaseId;
use iono_runtime::RuntimeError;
use iono_time::Timestamp;

use super::actions::StepError;
use super::next::{FailureCause, LeaseSnapshot, ManifestState};
use crate::health_checks::trials::{self, Outcome};
use crate::market::lease::{FailureDetail, FailureKind, WorkloadFailure};
use crate::node::HostNode;

/// Stores the error of a start with its lease. If the engine has failed, a trial container is started first.
pub(super) async fn record(node: &HostNode, lease: LeaseId, error: &StepError) {
    let trial = if needs_trial(error) {
        let cards = node.market().leases().get(&lease).map(|lease| lease.devices.clone()).unwrap_or_default();
        trials::try_for(node, lease, &cards).await
    } else {
        Outcome::Unknown
    };
    let mut failure = classify(error, trial, Timestamp::now());
    node.market().change_lease(lease, |lease| {
        // A repeated failure keeps the time of the first one, since the timeouts that close a lease count from it.
        let is_same = |old: &&WorkloadFailure| old.kind == failure.kind && old.detail == failure.detail;
        if let Some(old) = lease.failure.as_ref().filter(is_same) {
            failure.since = old.since;
            failure.attempts = old.attempts.saturating_add(1);
        }
        lease.failure = Some(failure);
        lease.removed = false;
    });
}

/// Whether this is one of the engine's errors after which a trial container tests the machine.
fn needs_trial(error: &StepError) -> bool {
    use RuntimeError::{CannotStart, Engine, NoSpace, NotFound};

    matches!(error, StepError::Runtime(CannotStart { .. } | Engine(_) | NoSpace(_) | NotFound(_)))
}

/// The failure that is stored for an error. It counts as one of the machine, unless the error or the trial shows more.
fn classify(error: &StepError, trial: Outcome, since: Timestamp) -> WorkloadFailure {
    let message = error.to_string();
    let machine = WorkloadFailure {
        since,
        kind: FailureKind::Machine,
        message,
        subject: None,
        detail: None,
        attempts: 1,
    };
    let StepError::Runtime(error) = error else { return machine };
    match error {
        RuntimeError::ImageUnavailable { image, .. } => {
            WorkloadFailure { kind: FailureKind::Image, subject: Some(image.clone()), ..machine }
        }
        RuntimeError::RegistryUnavailable { image, .. } => {
            WorkloadFailure { detail: Some(FailureDetail::Registry), subject: Some(image.clone()), ..machine }
        }
        RuntimeError::DataMissing(_) => {
            WorkloadFailure { detail: Some(FailureDetail::DataMissing), ..machine }
        }
        RuntimeError::Refused(_) => WorkloadFailure { kind: FailureKind::Refused, ..machine },
        RuntimeError::NotReady { service, .. } => {
            WorkloadFailure { kind: FailureKind::NotServing, subject: Some(service.clone()), ..machine }
        }
        // The trial container starts, so the machine works and the tenant's container is at fault.
        RuntimeError::CannotStart { service, .. } if trial == Outcome::Passed => WorkloadFailure {
            kind: FailureKind::NotServing,
            detail: Some(FailureDetail::CannotStart),
            subject: Some(service.clone()),
            ..machine
        },
        // The trial has failed too, or none could be made. Only a failed one proves the machine's fault.
        RuntimeError::CannotStart { service, .. } => {
            let detail = (trial != Outcome::Failed).then_some(FailureDetail::Unproven);
            WorkloadFailure { detail, subject: Some(service.clone()), ..machine }
        }
        RuntimeError::NoSpace(_) if trial != Outcome::Failed => {
            WorkloadFailure { detail: Some(FailureDetail::Unproven), ..machine }
        }
        _ => machine,
    }
}

/// What speaks for or against a fault of the provider at present.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Evidence {
    /// The trial container does not start.
    pub(super) trial_fails: bool,
    /// The trial container does not start with one of the lease's cards.
    pub(super) card_fails: bool,
    pub(super) disk_is_full: bool,
    /// The same manifest has run here before.
    pub(super) manifest_has_worked: bool,
    /// A replica was stopped because it wrote more than its limit.
    pub(super) exceeded_quota: bool,
    /// A process of the lease runs.
    pub(super) has_processes: bool,
}

/// What a stored failure means now. A container that cannot be started counts as crashing after
/// `crash_limit` attempts in a row.
pub(super) fn cause(failure: &WorkloadFailure, evidence: Evidence, crash_limit: u32) -> FailureCause {
    let never_starts = failure.detail == Some(FailureDetail::CannotStart) && failure.attempts >= crash_limit;
    match failure.kind {
        // Either the provider has lost the image, or the tenant has pushed it out between two updates.
        FailureKind::Image if evidence.manifest_has_worked && failure.is_of_uploaded_image() => {
            FailureCause::Registry
        }
        FailureKind::Image => FailureCause::Image,
        // Either the engine has changed, or the tenant has shrunk the lease under its manifest.
        FailureKind::Refused if evidence.manifest_has_worked && !evidence.has_processes => {
            FailureCause::Unexplained
        }
        FailureKind::Refused => FailureCause::Refused,
        FailureKind::NotServing if never_starts && !evidence.has_processes => FailureCause::Crashing,
        FailureKind::NotServing | FailureKind::Crashing => FailureCause::NotServing,
        FailureKind::Machine => machine_cause(failure.detail, evidence),
    }
}

/// The cause of a failure that was stored as one of the machine. The first condition that holds decides.
fn machine_cause(detail: Option<FailureDetail>, evidence: Evidence) -> FailureCause {
    if detail == Some(FailureDetail::Registry) {
        FailureCause::Registry
    } else if detail == Some(FailureDetail::DataMissing) {
        // The record that the manifest has worked may be on the missing disk too.
        FailureCause::Engine
    } else if evidence.disk_is_full {
        // A trial proves nothing here: the tenant may have filled the disk, with a new image or with its files.
        let is_tenant_innocent = evidence.manifest_has_worked && !evidence.exceeded_quota;
        if is_tenant_innocent { FailureCause::Engine } else { FailureCause::Unexplained }
    } else if evidence.trial_fails {
        FailureCause::Machine
    } else if evidence.card_fails {
        FailureCause::Card
    } else if evidence.manifest_has_worked && detail != Some(FailureDetail::Unproven) {
        FailureCause::Engine
    } else {
        FailureCause::Unexplained
    }
}

/// Whether a lease shows that the machine is broken, which stops all bids. A failure clears only when a start is tried
/// again, and none is tried for a held lease or without the present manifest. If those counted, one tenant could keep
/// the provider from bidding.
pub(super) fn shows_broken_machine(now: &LeaseSnapshot) -> bool {
    let engine_fails = now.failing.is_some_and(|failing| failing.cause == FailureCause::Engine);
    let is_retried = now.manifest == ManifestState::Current && !now.has_completed && !now.is_held;
    engine_fails && is_retried && !now.has_processes
}

#[cfg(test)]
mod tests;
