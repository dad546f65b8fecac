//! The next step for one lease: a pure function of the lease's state on chain, its manifest and its workload.
//! Missing information never removes anything: a workload is removed only when the chain says so or the lease has
//! ended.

use std::time::Duration;

use iono_primitives::{CloseReason, LeaseState};

use super::workload::WorkloadState;
use crate::transactor::LeaseAction;

/// The state of a lease at one moment. Times are unix seconds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaseSnapshot {
    /// Its state on chain.
    pub state: LeaseState,
    /// When the lease ends; while pending, the deadline for confirming it.
    pub end: u64,
    /// When billing started; 0 while pending.
    pub start: u64,
    /// Settled up to here; a pause cannot begin earlier.
    pub settled_to: u64,
    /// Timestamp of the newest block.
    pub chain_now: u64,
    /// This machine's clock.
    pub host_now: u64,
    /// State of the manifest whose hash is on chain.
    pub manifest: ManifestState,
    /// Whether the router has routes for it.
    pub is_routed: bool,
    /// Whether an arbiter paused it; the provider cannot resume it then.
    pub paused_by_arbiter: bool,
    /// When this host's records begin. An older lease may have had a manifest that was lost.
    pub records_since: u64,
    /// When the workload was last seen running; 0 if never.
    pub last_running: u64,
    /// State of the workload; `None` when the engine does not answer.
    pub workload: Option<WorkloadState>,
    /// Whether the workload runs once, and has ended.
    pub has_completed: bool,
    /// Why the workload does not start and since when, if it fails.
    pub failing: Option<(u64, FailureCause)>,
}

/// State of the manifest.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ManifestState {
    /// Stored, and its hash is the one on chain.
    Current,
    /// An earlier version is stored; the tenant still has to send the present one.
    Outdated,
    /// Not stored.
    Missing,
    /// The engine that stores it does not answer.
    Unknown,
}

/// Why the workload does not start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailureCause {
    /// An image cannot be pulled.
    Image,
    /// Replicas crash repeatedly.
    Crashing,
    /// The manifest asks for something that is not allowed.
    Refused,
    /// This machine lacks space, or its engine fails.
    Machine,
}

/// Time limits of a lease.
#[derive(Debug, Clone, Copy)]
pub struct Timeouts {
    /// For the tenant to send the manifest.
    pub manifest: Duration,
    /// For pulling an image, or for the tenant to correct a refused manifest.
    pub image: Duration,
    /// For this machine to run the workload again, before the lease is paused.
    pub pause: Duration,
}

/// The next step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// Nothing to do.
    Idle,
    /// Change the lease on chain. It is paused when this machine lost its manifest or cannot run it.
    OnChain(LeaseAction),
    /// Apply the manifest to the workload.
    Apply,
    /// Stop the services that have a grace period, since the paid time ends.
    Stop,
    /// Close the lease, if its tenant has allowed that: its workload has ended.
    Complete,
    /// Remove the workload, since the lease has ended.
    Remove,
    /// The lease has ended by the chain's time, or was not confirmed in time: expire it on chain.
    Expire {
        /// Whether to remove the workload. A confirmed lease must have ended by this machine's clock as well.
        remove: bool,
    },
}

/// The next step for a lease of this host.
#[must_use]
pub fn next(now: &LeaseSnapshot, timeouts: Timeouts) -> Step {
    match now.state {
        // A re-org may have removed the lease and may bring it back.
        LeaseState::None => Step::Idle,
        LeaseState::Closed => match now.workload {
            Some(WorkloadState::Nothing) | None => Step::Idle,
            Some(_) => Step::Remove,
        },
        LeaseState::Pending if now.chain_now <= now.end => Step::OnChain(LeaseAction::Confirm),
        LeaseState::Pending => Step::Expire { remove: true },
        LeaseState::Active | LeaseState::Paused if now.chain_now >= now.end => {
            Step::Expire { remove: now.host_now >= now.end }
        }
        LeaseState::Paused if now.has_completed && now.paused_by_arbiter => Step::Idle,
        LeaseState::Active | LeaseState::Paused if now.has_completed => Step::Complete,
        LeaseState::Active => next_if_active(now, timeouts),
        // Only the arbiter can resume it; the workload keeps running.
        LeaseState::Paused if now.paused_by_arbiter => restore_workload(now),
        LeaseState::Paused => match (now.manifest, now.workload) {
            (ManifestState::Current, Some(WorkloadState::Ready)) => Step::OnChain(LeaseAction::Resume),
            (ManifestState::Current, Some(_)) => Step::Apply,
            _ => Step::Idle,
        },
    }
}

/// Keeps the workload running without changing the lease on chain.
fn restore_workload(now: &LeaseSnapshot) -> Step {
    match (now.manifest, now.workload) {
        (
            ManifestState::Current,
            Some(WorkloadState::Nothing | WorkloadState::Different | WorkloadState::Unready),
        ) => Step::Apply,
        _ => Step::Idle,
    }
}

fn next_if_active(now: &LeaseSnapshot, timeouts: Timeouts) -> Step {
    let Some(workload) = now.workload else { return Step::Idle };
    match now.manifest {
        ManifestState::Unknown | ManifestState::Outdated => Step::Idle,
        ManifestState::Missing => next_without_manifest(now, workload, timeouts),
        ManifestState::Current => {
            if let Some((since, failure)) = now.failing
                && let Some(reason) = close_reason(now, since, failure, timeouts)
            {
                return Step::OnChain(LeaseAction::Close { reason });
            }
            if let Some((since, FailureCause::Machine)) = now.failing
                && now.host_now.saturating_sub(since.max(now.last_running)) > timeouts.pause.as_secs()
            {
                return Step::OnChain(LeaseAction::Pause { since: last_served(now) });
            }
            if workload == WorkloadState::Ready { Step::Idle } else { Step::Apply }
        }
    }
}

/// Without a manifest the lease is either closed, because the tenant never sent one, or paused, because it was
/// lost here and must not be billed.
fn next_without_manifest(now: &LeaseSnapshot, workload: WorkloadState, timeouts: Timeouts) -> Step {
    if matches!(workload, WorkloadState::Ready | WorkloadState::Unready) && now.is_routed {
        // The containers still serve although their manifest is lost, so billing is right.
        return Step::Idle;
    }
    if now.last_running > 0 || now.records_since > now.start {
        return Step::OnChain(LeaseAction::Pause { since: last_served(now) });
    }
    if now.chain_now.saturating_sub(now.start) > timeouts.manifest.as_secs() {
        return Step::OnChain(LeaseAction::Close { reason: CloseReason::ManifestMissing });
    }
    Step::Idle
}

/// When the workload last served: as last seen, but not before the settled time, which counts as proof.
fn last_served(now: &LeaseSnapshot) -> u64 {
    now.last_running.clamp(now.settled_to, now.chain_now.max(now.settled_to))
}

fn close_reason(
    now: &LeaseSnapshot,
    since: u64,
    failure: FailureCause,
    timeouts: Timeouts,
) -> Option<CloseReason> {
    let late = now.host_now.saturating_sub(since) > timeouts.image.as_secs();
    match failure {
        FailureCause::Image if late => Some(CloseReason::ImageUnavailable),
        FailureCause::Refused if late => Some(CloseReason::PolicyViolation),
        FailureCause::Crashing => Some(CloseReason::CrashLoop),
        FailureCause::Image | FailureCause::Refused | FailureCause::Machine => None,
    }
}

#[cfg(test)]
mod tests;
