//! Decides who pays for the present moment of a lease. A tenant must not pay while the provider cannot run its
//! workload, but it must not get a machine for free by feigning such a fault either.
//!
//! Some faults could come from either side: a registry that is down may be the tenant's own. These are called doubtful,
//! and are free only within an allowance of time, which the module `downtime` counts. A lease is held while its tenant
//! keeps the workload from starting, for a snapshot or a restore of its volumes. A workload is killed if it runs only
//! once and was ended from outside, as by a reboot.

use super::next::{FailureCause, LeaseSnapshot, ManifestState};
use super::workload::WorkloadState;

/// Who pays for the present moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BillingDecision {
    /// The workload runs, or fails through its tenant's fault.
    Billed,
    /// Nothing runs and nothing has failed. That is free only right before or after a fault.
    Starting,
    /// The provider cannot serve. That is free for as long as it lasts.
    ProviderFault,
    /// It is probably not the tenant's fault, but a tenant could cause it. That is free for a limited time.
    Doubtful,
}

/// Decides who pays for the present moment of a lease that is active or paused.
#[must_use]
pub fn verdict(now: &LeaseSnapshot) -> BillingDecision {
    if now.host_is_down || now.workload.is_none() || has_lost_manifest(now) {
        return BillingDecision::ProviderFault;
    }
    // No start is tried while a lease is held, so an earlier failure would never clear. If that stayed free, a tenant
    // could make a short fault last by holding its lease.
    if now.is_held {
        return BillingDecision::Billed;
    }
    if now.was_killed {
        // A killed workload does not run again, so its lease is to be closed. The contract takes stake for closing a
        // lease that has earned nothing, so the lease is billed until its close is free. It is also billed while other
        // processes of it run, since a process can feign a kill by its exit code.
        return if now.closes_without_penalty && !now.has_processes {
            BillingDecision::Doubtful
        } else {
            BillingDecision::Billed
        };
    }
    match now.manifest {
        ManifestState::Current => by_failure(now),
        // Nothing is tried until the tenant sends the new manifest, so a repair would go unnoticed.
        ManifestState::Outdated if by_failure(now) == BillingDecision::ProviderFault => {
            BillingDecision::Doubtful
        }
        ManifestState::Outdated => by_failure(now),
        ManifestState::Unknown if !serves_without_manifest(now) => BillingDecision::ProviderFault,
        ManifestState::Unknown | ManifestState::Missing => BillingDecision::Billed,
    }
}

fn by_failure(now: &LeaseSnapshot) -> BillingDecision {
    match now.failing.map(|failing| failing.cause) {
        Some(FailureCause::Machine) => BillingDecision::ProviderFault,
        // A tenant could crash one of its cards, and go on working with the others.
        Some(FailureCause::Card) if now.has_processes => BillingDecision::Doubtful,
        // A process can compute without ever being ready, beside a service that is made to fail.
        _ if now.has_processes => BillingDecision::Billed,
        Some(FailureCause::Card | FailureCause::Engine) => BillingDecision::ProviderFault,
        Some(FailureCause::Registry | FailureCause::Unexplained) => BillingDecision::Doubtful,
        Some(
            FailureCause::Image | FailureCause::Crashing | FailureCause::Refused | FailureCause::NotServing,
        ) => BillingDecision::Billed,
        None => BillingDecision::Starting,
    }
}

/// Whether the lease cannot be served since this host had its manifest, or may have had it, and has it no more.
#[must_use]
pub fn has_lost_manifest(now: &LeaseSnapshot) -> bool {
    let may_have_had_it = now.has_run || now.records_since > now.start;
    now.manifest == ManifestState::Missing && may_have_had_it && !serves_without_manifest(now)
}

/// Whether a lease still serves although its manifest is lost. Containers and routes outlive their manifest until the
/// daemon restarts.
pub(super) fn serves_without_manifest(now: &LeaseSnapshot) -> bool {
    matches!(now.workload, Some(WorkloadState::Ready | WorkloadState::Unready)) && now.is_routed
}

#[cfg(test)]
mod tests;
