//! The slow steps that take one replica forward. Each can be repeated after a kill at any point.

use std::time::Duration;

use iono_client::lease::awaits_restore;
use iono_client::{Client, ErrorKind, Result};
use iono_lease_api::{self as api, Client as ApiClient, ClientError, LeaseStatus, PausedReason};
use iono_manifest::LeaseManifest;
use iono_primitives::LeaseId;
use iono_service_rules::{Problem, Version};

use crate::workload::{Workload, version_of};

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// The most of a provider's message that is kept.
const MAX_MESSAGE_CHARS: usize = 300;

/// What a provider says of a replica that does not serve.
#[derive(Debug, Clone)]
pub(super) struct ProviderReport {
    pub(super) problem: Problem,
    pub(super) message: Option<String>,
    pub(super) has_lost_manifest: bool,
    pub(super) awaits_restore: bool,
    /// Whether a container runs or has ended, so that the volumes are in use.
    pub(super) has_run: bool,
    /// Whether the provider has cut its network for abuse.
    pub(super) is_cut: bool,
}

/// What the search for a replica's manifest has found.
#[derive(Debug, Clone, Copy)]
pub(super) enum Lookup {
    Found(Version),
    /// Neither the client's store nor the provider has a manifest of a service. A run whose folder is lost has ordered it.
    NoManifest,
    /// The chain or the provider has not answered.
    NoAnswer,
}

/// Reads the version from the manifest that has the order's hash: from the client's store, or else from the provider.
pub(super) async fn look_up_version(
    client: &Client,
    id: u64,
    is_running: bool,
    known: &[Workload],
) -> Lookup {
    let lease = client.lease(id);
    let look_up = async {
        match lease.manifest().await {
            Ok(agreed) => {
                true_version(agreed.manifest.manifest(), known).map_or(Lookup::NoManifest, Lookup::Found)
            }
            Err(error) if error.kind == ErrorKind::Rpc => Lookup::NoAnswer,
            Err(_) if is_running && lease.services().await.is_err() => Lookup::NoAnswer,
            Err(_) => Lookup::NoManifest,
        }
    };
    tokio::time::timeout(LOOKUP_TIMEOUT, look_up).await.unwrap_or(Lookup::NoAnswer)
}

/// A former signer may have ordered any manifest, so one that states a known version has to be exactly that.
fn true_version(manifest: &LeaseManifest, known: &[Workload]) -> Option<Version> {
    let stated = version_of(manifest)?;
    let is_forged =
        known.iter().any(|workload| workload.version == stated && workload.manifest.lease != *manifest);
    (!is_forged).then_some(stated)
}

/// Has the order decided, and gives its provider the images and the manifest, unless an earlier run has done so.
pub(super) async fn deliver(
    client: &Client,
    id: u64,
    has_lost_manifest: bool,
    timeout: Duration,
) -> Result<()> {
    let lease = client.lease(id);
    let hash = lease.manifest().await?.manifest.hash();
    match client.store().deployment(hash).await? {
        Some(mut record) if !record.done => {
            // The run that placed the order may have died before it learnt the number.
            record.order = Some(id);
            // The folder's lock shows that this run is over, even if another process has its id now.
            record.process = None;
            Box::pin(client.resume_records(vec![record], timeout)).await.map(drop)
        }
        _ if has_lost_manifest => Box::pin(lease.send_manifest(None)).await.map(drop),
        _ => Ok(()),
    }
}

/// Asks a provider about a replica. This is `None` if it does not answer.
pub(super) async fn ask_provider(api: ApiClient, id: u64) -> Option<ProviderReport> {
    match tokio::time::timeout(ANSWER_TIMEOUT, api.status(LeaseId(id))).await.ok()? {
        Ok(status) => Some(report_of(&status)),
        // A provider that is behind the chain refuses the lease, but it can be reached.
        Err(ClientError::Refused { .. }) => Some(ProviderReport {
            problem: Problem::NoAnswer,
            message: None,
            has_lost_manifest: false,
            awaits_restore: false,
            has_run: false,
            is_cut: false,
        }),
        Err(_) => None,
    }
}

fn report_of(status: &LeaseStatus) -> ProviderReport {
    let problems: Vec<&api::Problem> =
        status.services.iter().filter_map(|service| service.problem.as_ref()).collect();
    let codes: Vec<&str> = problems.iter().map(|problem| problem.code.as_str()).collect();
    let telling = problems.iter().find(|problem| !is_starting(&problem.code));
    ProviderReport {
        problem: lasting_problem(&codes),
        message: telling.map(|problem| problem.message.chars().take(MAX_MESSAGE_CHARS).collect()),
        has_lost_manifest: status.paused_reason == Some(PausedReason::AwaitingManifest),
        awaits_restore: awaits_restore(&status.services),
        has_run: status.services.iter().any(|service| service.ready > 0 || service.last_exit.is_some()),
        is_cut: codes.contains(&api::Problem::ABUSE),
    }
}

fn is_starting(code: &str) -> bool {
    matches!(code, api::Problem::STARTING | api::Problem::NO_ANSWER | api::Problem::AWAITING_RESTORE)
}

/// What the codes of all services' problems mean together.
fn lasting_problem(codes: &[&str]) -> Problem {
    if codes.contains(&api::Problem::REFUSED) {
        return Problem::Refused;
    }
    if codes.contains(&api::Problem::IMAGE_UNAVAILABLE) {
        return Problem::ImageUnavailable;
    }
    // A service may exit until another one that it needs is up.
    if codes.contains(&api::Problem::EXITED) && !codes.iter().any(|code| is_starting(code)) {
        return Problem::Crashes;
    }
    Problem::NoAnswer
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_workloads_own_faults_count_against_a_version() {
        let cases: [(&[&str], Problem); 7] = [
            (&[], Problem::NoAnswer),
            (&["exited"], Problem::Crashes),
            (&["exited", "starting"], Problem::NoAnswer),
            (&["starting", "image_unavailable"], Problem::ImageUnavailable),
            (&["refused"], Problem::Refused),
            (&["registry_unavailable"], Problem::NoAnswer),
            (&["provider_fault"], Problem::NoAnswer),
        ];
        for (codes, expected) in cases {
            assert_eq!(lasting_problem(codes), expected, "{codes:?}");
        }
    }
}
