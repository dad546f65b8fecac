//! The slow steps that take one replica forward: finding its version, delivering its manifest, and asking its provider
//! how it does. Each can be repeated after a kill at any point.
//!
//! In this file a *service* is an entry of a lease's manifest, with its containers, as the provider's `ServiceStatus`
//! reports it. The *rollout* is how far the provider has applied the manifest.

use std::time::Duration;

use alloy::primitives::B256;
use iono_client::lease::awaits_restore;
use iono_client::{Client, ErrorKind, Result};
use iono_lease_api::{
    self as api, Client as ApiClient, ClientError, LeaseStatus, PausedReason, SaltedManifest, ServiceStatus,
};
use iono_primitives::LeaseId;
use iono_service_rules::{Problem, Rollout, Version};

use crate::in_place::version_of;
use crate::workload::Workload;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// The most of a provider's message that is kept.
const MAX_MESSAGE_CHARS: usize = 300;

/// What a provider says of a replica that does not serve.
#[derive(Debug, Clone)]
pub(super) struct ProviderReport {
    pub(super) problem: Problem,
    pub(super) message: Option<String>,
    /// The service of the lease that the message is about.
    pub(super) failing_service: Option<String>,
    pub(super) has_lost_manifest: bool,
    pub(super) awaits_restore: bool,
    /// Whether a container runs or has ended, so that the volumes are in use.
    pub(super) has_run: bool,
    /// The hash of the manifest that the provider has, if it has one.
    pub(super) manifest_hash: Option<B256>,
    /// How far the provider has come in applying its manifest.
    pub(super) rollout: Rollout,
    /// Whether the provider has cut its network for abuse.
    pub(super) is_cut: bool,
}

/// What the search for a replica's manifest has found.
#[derive(Debug, Clone)]
pub(super) enum Lookup {
    Found(Version, Box<SaltedManifest>),
    /// Neither the client's store nor the provider has a manifest of a service. A run whose folder is lost has ordered it.
    NoManifest,
    /// The chain or the provider has not answered.
    NoAnswer,
}

/// Reads the version from the manifest that has the order's hash: from the client's store, or else from the provider.
pub(super) async fn look_up_version(
    client: &Client,
    id: LeaseId,
    is_running: bool,
    known: &[Workload],
) -> Lookup {
    let lease = client.lease(id.0);
    let look_up = async {
        match lease.manifest().await {
            Ok(agreed) => match version_of(&agreed.manifest, known) {
                Some(version) => Lookup::Found(version, Box::new(agreed.manifest)),
                None => Lookup::NoManifest,
            },
            Err(error) if error.kind == ErrorKind::Rpc => Lookup::NoAnswer,
            Err(_) if is_running && lease.services().await.is_err() => Lookup::NoAnswer,
            Err(_) => Lookup::NoManifest,
        }
    };
    tokio::time::timeout(LOOKUP_TIMEOUT, look_up).await.unwrap_or(Lookup::NoAnswer)
}

/// Takes the order through its match to a lease, and gives the provider the images and the manifest, unless an earlier
/// run of the controller has done so.
pub(super) async fn deliver(
    client: &Client,
    id: LeaseId,
    has_lost_manifest: bool,
    timeout: Duration,
) -> Result<()> {
    let lease = client.lease(id.0);
    let hash = lease.manifest().await?.manifest.hash();
    match client.store().deployment(hash).await? {
        Some(mut record) if !record.done => {
            // The run that placed the order may have died before it learnt the number.
            record.order = Some(id.0);
            // This controller holds the folder's lock, so the process that wrote the record does not work on it any
            // more, even if another process has the same id now.
            record.process = None;
            client.resume_records(vec![record], timeout).await.map(drop)
        }
        _ if has_lost_manifest => lease.send_manifest(None).await.map(drop),
        _ => Ok(()),
    }
}

/// Asks a provider about a replica. This is `None` if it does not answer.
pub(super) async fn ask_provider(api: ApiClient, id: LeaseId) -> Option<ProviderReport> {
    match tokio::time::timeout(ANSWER_TIMEOUT, api.status(id)).await.ok()? {
        Ok(status) => Some(report_of(&status)),
        // A provider that is behind the chain refuses the lease, but it can be reached.
        Err(ClientError::Refused { .. }) => Some(ProviderReport {
            problem: Problem::NoAnswer,
            message: None,
            failing_service: None,
            has_lost_manifest: false,
            awaits_restore: false,
            has_run: false,
            manifest_hash: None,
            rollout: Rollout::Unknown,
            is_cut: false,
        }),
        Err(_) => None,
    }
}

fn report_of(status: &LeaseStatus) -> ProviderReport {
    let problems: Vec<&api::Problem> =
        status.services.iter().filter_map(|service| service.problem.as_ref()).collect();
    let codes: Vec<&str> = problems.iter().map(|problem| problem.code.as_str()).collect();
    let has_telling_problem = |service: &&ServiceStatus| {
        service.problem.as_ref().is_some_and(|problem| !is_starting(&problem.code))
    };
    let telling = problems.iter().find(|problem| !is_starting(&problem.code));
    ProviderReport {
        problem: lasting_problem(&codes),
        message: telling.map(|problem| problem.message.chars().take(MAX_MESSAGE_CHARS).collect()),
        failing_service: status.services.iter().find(has_telling_problem).map(|service| service.name.clone()),
        has_lost_manifest: status.paused_reason == Some(PausedReason::AwaitingManifest),
        awaits_restore: awaits_restore(&status.services),
        has_run: status.services.iter().any(has_run),
        manifest_hash: status.manifest_hash,
        rollout: rollout_of(&status.services),
        is_cut: codes.contains(&api::Problem::ABUSE),
    }
}

/// Whether a service serves, or has had a run before the present one. Its `last_exit` alone does not tell, since a
/// provider leaves out the exit of a stop for a snapshot.
fn has_run(service: &ServiceStatus) -> bool {
    let has_exited =
        service.last_exit.is_some() || service.replicas.iter().any(|replica| replica.last_exit.is_some());
    service.ready > 0 || service.restarts > 0 || has_exited
}

/// How far a provider has come with the manifest that it has. Until it is through with all services, it reports a
/// service as starting even if it keeps that service's containers.
/// Its count of ready containers also includes those that it has yet to replace.
fn rollout_of(services: &[ServiceStatus]) -> Rollout {
    if services.is_empty() || awaits_restore(services) {
        return Rollout::Unknown;
    }
    let is_done = |service: &ServiceStatus| is_steady(service) && container_problem(service).is_none();
    if services.iter().all(is_done) {
        return Rollout::Done;
    }
    // Such a service still runs its earlier containers, or has none yet.
    let is_untouched = |service: &ServiceStatus| {
        is_reported_starting(service) && (is_steady(service) || service.replicas.is_empty())
    };
    if services.iter().all(is_untouched) {
        return Rollout::Fetching;
    }
    let mut codes: Vec<&str> = Vec::new();
    for service in services {
        let only_waits_for_others = is_reported_starting(service) && is_steady(service);
        if !only_waits_for_others {
            codes.extend(container_problem(service));
        }
    }
    Rollout::Starting(lasting_problem(&codes))
}

/// The code of a service's problem. A notice of abuse or of a denial does not come from a container, and is left out.
fn container_problem(service: &ServiceStatus) -> Option<&str> {
    let code = service.problem.as_ref()?.code.as_str();
    let is_notice = matches!(code, api::Problem::ABUSE | api::Problem::DENIED);
    (!is_notice).then_some(code)
}

/// Whether a service has as many ready containers as it should, and no others.
fn is_steady(service: &ServiceStatus) -> bool {
    service.ready >= service.desired && service.replicas.len() <= service.desired as usize
}

fn is_reported_starting(service: &ServiceStatus) -> bool {
    container_problem(service) == Some(api::Problem::STARTING)
}

/// Whether a problem's code says only that the service is not up yet.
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

    /// A service of one replica, with so many containers of which so many are ready.
    fn service(containers: usize, ready: u32, code: Option<&str>) -> ServiceStatus {
        let container = serde_json::json!({"index": 0, "state": "ready", "restarts": 0, "image_digest": ""});
        let problem = code.map(|code| serde_json::json!({"code": code, "message": ""}));
        let status = serde_json::json!({
            "name": "web", "desired": 1, "ready": ready, "restarts": 0, "urls": [], "ports": [], "ips": [],
            "replicas": vec![container; containers], "problem": problem,
        });
        serde_json::from_value(status).unwrap()
    }

    #[test]
    fn a_rollout_is_done_when_only_the_new_containers_are_left() {
        let kept = || service(1, 1, Some("starting"));
        let done = || service(1, 1, None);
        let replacing = Rollout::Starting(Problem::NoAnswer);
        let cases = [
            ([kept(), kept()], Rollout::Fetching),
            ([service(0, 0, Some("starting")), service(0, 0, Some("starting"))], Rollout::Fetching),
            ([service(2, 1, Some("starting")), kept()], replacing),
            ([service(2, 1, Some("exited")), kept()], Rollout::Starting(Problem::Crashes)),
            ([service(2, 1, Some("exited")), service(1, 0, Some("no_answer"))], replacing),
            (
                [service(1, 1, Some("image_unavailable")), kept()],
                Rollout::Starting(Problem::ImageUnavailable),
            ),
            ([service(2, 1, None), done()], replacing),
            ([done(), kept()], replacing),
            ([done(), done()], Rollout::Done),
            ([service(1, 1, Some("denied")), service(1, 1, Some("denied"))], Rollout::Done),
            (
                [service(0, 0, Some("awaiting_restore")), service(0, 0, Some("awaiting_restore"))],
                Rollout::Unknown,
            ),
        ];
        for (services, expected) in cases {
            assert_eq!(rollout_of(&services), expected, "{services:?}");
        }
    }

    #[test]
    fn a_service_that_starts_again_after_a_snapshot_has_run() {
        let first_start = service(1, 0, Some("starting"));
        assert!(!has_run(&first_start));
        assert!(has_run(&ServiceStatus { restarts: 1, ..first_start }));
    }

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
