//! Combines everything known about a lease: its facts from the chain, the manifest and the observed workload.

use std::collections::HashMap;

use iono_lease_api::SaltedManifest;
use iono_primitives::{LeaseId, LeaseState};
use iono_runtime::{ObservedLease, RuntimeError};

use super::completion::{self, Progress};
use super::crashes;
use super::next::{FailureCause, LeaseSnapshot, ManifestState};
use super::workload::{WorkloadState, workload_state};
use crate::config::Leases;
use crate::market::lease::{FailureKind, Lease, LeaseFacts};

/// Value of a lease's `paused_by` when an arbiter paused it.
pub const ARBITER: u8 = 2;

/// The observed workloads of this host, by lease.
pub type ObservedLeases = HashMap<LeaseId, ObservedLease>;

/// Times that a snapshot depends on, in unix seconds.
#[derive(Debug, Clone, Copy)]
pub struct Clocks {
    /// Time of the newest block.
    pub chain: u64,
    /// Time of this machine.
    pub host: u64,
    /// When this host's records begin.
    pub records_since: u64,
}

/// The snapshot of a lease with known facts. `observed` is `None` when the engine does not answer; `is_routed`
/// says whether the router has routes for it.
#[must_use]
pub fn snapshot(
    lease: &Lease,
    facts: &LeaseFacts,
    manifest: Result<Option<&SaltedManifest>, &RuntimeError>,
    observed: Option<&ObservedLeases>,
    clocks: Clocks,
    limits: &Leases,
    is_routed: bool,
) -> LeaseSnapshot {
    let seen = observed.map(|observed| observed.get(&lease.id));
    let hash = format!("{:#x}", facts.manifest_hash);
    let run_once =
        manifest.ok().flatten().map(SaltedManifest::manifest).filter(|manifest| manifest.runs_once());
    let progress =
        run_once.zip(seen.flatten()).map(|(manifest, seen)| completion::progress(manifest, &hash, seen));
    let workload = seen.map(|seen| match workload_state(seen, &hash) {
        WorkloadState::Unready if progress == Some(Progress::Running) => WorkloadState::Ready,
        state => state,
    });
    let manifest = match manifest {
        Ok(Some(manifest)) if manifest.hash() == facts.manifest_hash => ManifestState::Current,
        Ok(Some(_)) => ManifestState::Outdated,
        Ok(None) => ManifestState::Missing,
        Err(_) => ManifestState::Unknown,
    };
    let should_close = |observed| crashes::should_close(observed, limits, lease.crash_notice_at, clocks.host);
    let crashing = seen.flatten().is_some_and(should_close);
    let failing = match &lease.failure {
        _ if crashing => Some((clocks.host, FailureCause::Crashing)),
        Some(failure) if failure.kind == FailureKind::Image => Some((failure.since, FailureCause::Image)),
        Some(failure) if failure.kind == FailureKind::Refused => Some((failure.since, FailureCause::Refused)),
        Some(failure) if failure.kind == FailureKind::Machine => Some((failure.since, FailureCause::Machine)),
        _ => None,
    };
    LeaseSnapshot {
        state: facts.words.lease_state().unwrap_or(LeaseState::None),
        end: facts.words.end,
        start: facts.start(),
        settled_to: facts.words.settled_to,
        chain_now: clocks.chain,
        host_now: clocks.host,
        manifest,
        is_routed,
        paused_by_arbiter: facts.words.paused_by == ARBITER,
        records_since: clocks.records_since,
        last_running: lease.last_running,
        workload,
        has_completed: manifest == ManifestState::Current && progress == Some(Progress::Ended),
        failing,
    }
}
