//! A lease's status for its tenant: state on chain, services, addresses, and remaining paid time.
//!
//! `status` puts it together from three sources: the lease's *facts* on the chain, this host's own record of the lease,
//! and what the container engine has *observed*. A service's *problem* tells the tenant why it does not run. Volumes are
//! *kept* if they stay readable for a while after the lease's end.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use iono_lease_api::{
    LastExit, LeaseStatus, MoneyWarning, PausedReason, PortStatus, Problem, ReplicaState, ReplicaStatus,
    SaltedManifest, ServiceStatus,
};
use iono_manifest::LeaseManifest;
use iono_primitives::{CloseReason, LeaseId, LeaseState};
use iono_router::{Protocol, Route};
use iono_runtime::{self as runtime, ObservedLease, ObservedService};
use iono_time::{Timestamp, days};

use super::problems;
use crate::config::Leases;
use crate::lease::abuse::AbuseRecord;
use crate::lease::reconcile::restore::has_persistent_volume;
use crate::lease::workload::{WorkloadState, workload_state};
use crate::lease::{ending, holds};
use crate::market::lease::{ARBITER, Lease, LeaseFacts};
use crate::market::lease_times::LeaseTimes as _;
use crate::node::HostNode;
use crate::public_addresses::{self, IngressName, PublicAddress};

/// For how long a tenant is warned that its volumes went back to a backup. The tenant may not look every day.
const RESTORE_WARNING: Duration = days(7);

/// Builds a lease's status.
#[must_use]
pub fn status(
    node: &HostNode,
    lease: LeaseId,
    facts: &LeaseFacts,
    manifest: Option<&SaltedManifest>,
    observed: Option<&ObservedLease>,
) -> LeaseStatus {
    let words = &facts.words;
    let known = node.market().leases().get(&lease).cloned();
    let state = words.lease_state().unwrap_or(LeaseState::None);
    let now = node.view().head.time();
    let runs = matches!(state, LeaseState::Active | LeaseState::Paused);
    let seconds_left = if runs { words.end().saturating_duration_since(now).as_secs() } else { 0 };
    let kept = known.as_ref().filter(|known| ending::is_kept(known, Timestamp::now()));
    // `settled_to` is 0 until the provider confirms. Until then `end` is only the deadline for that.
    let is_confirmed = words.settled_to != 0;

    let services = match manifest {
        Some(sent) => {
            let mut services = services(node, lease, sent.manifest(), observed);
            if runs {
                // Each step may replace the problems that the one before has set.
                add_problems(&mut services, sent, observed, known.as_ref(), &node.config().leases);
                show_snapshot_or_restore(node, lease, &mut services);
                show_outage(node, lease, &mut services);
            } else {
                // The containers of a closed lease run for a moment longer, and serve nobody.
                services.iter_mut().for_each(|service| service.ready = 0);
            }
            services
        }
        // The manifest was removed with the workload; only the final state of its services is stored.
        None if state == LeaseState::Closed => {
            observed.into_iter().flat_map(|seen| &seen.services).map(ended_service).collect()
        }
        None => Vec::new(),
    };
    let money_warning =
        if runs { MoneyWarning::in_proportion(lease, seconds_left, words.duration) } else { None };
    let mut status = LeaseStatus {
        lease,
        state,
        close_reason: words.close_reason().filter(|reason| *reason != CloseReason::None),
        paused_reason: (state == LeaseState::Paused)
            .then(|| paused_reason(words.paused_by, manifest.is_some())),
        started_at: is_confirmed.then(|| facts.start().as_secs()),
        ends_at: is_confirmed.then_some(words.end),
        seconds_left,
        manifest_hash: manifest.map(SaltedManifest::hash),
        services,
        warnings: money_warning.into_iter().collect(),
        volumes_kept_until: kept.and_then(|lease| lease.kept).map(|kept| kept.until.as_secs()),
    };
    if manifest.is_none() && kept.is_some() {
        // Without the manifest, nothing says which of the services had the volumes.
        let restored_to = volumes_restored_to(node, lease);
        status.services.iter_mut().for_each(|service| service.volumes_restored_to = restored_to);
    }
    show_abuse(&AbuseRecord::of(node, lease), runs, &mut status);
    status
}

/// The time of the backup that a lease's volumes went back to, as long as its tenant is warned of that.
fn volumes_restored_to(node: &HostNode, lease: LeaseId) -> Option<u64> {
    let restore = node.market().leases().get(&lease)?.restore?;
    (Timestamp::now() < restore.noticed_at + RESTORE_WARNING).then_some(restore.backup_at.as_secs())
}

/// Shows that the provider's owner has cut the lease's network or no longer serves its tenant. It appears as the
/// problem of each service, since clients of all releases show that field.
fn show_abuse(abuse: &AbuseRecord, runs: bool, status: &mut LeaseStatus) {
    if let Some(cut) = &abuse.cut {
        // Of the reasons for a pause, only the arbiter's is still shown.
        status.paused_reason.take_if(|reason| *reason != PausedReason::Arbiter);
        for service in &mut status.services {
            service.ready = 0;
            service.problem = Some(cut.notice(runs));
            service.crash_warning = None;
        }
    } else if runs {
        for service in status.services.iter_mut().filter(|service| service.problem.is_none()) {
            service.problem = abuse.denial_notice();
        }
    }
}

/// Says why services do not run while the tenant's own snapshot or restore holds them back.
fn show_snapshot_or_restore(node: &HostNode, lease: LeaseId, services: &mut [ServiceStatus]) {
    let awaits_restore = holds::awaits_restore(node, lease);
    for service in services {
        if awaits_restore {
            let message =
                format!("it waits for its volumes, which `iono snapshot restore {lease} SNAPSHOT` sends");
            service.problem = Some(Problem { code: Problem::AWAITING_RESTORE.to_owned(), message });
        } else if node.holds.is_held(lease) && service.problem.is_some() {
            let message = "it starts again after the snapshot of its volumes".to_owned();
            service.problem = Some(Problem { code: Problem::STARTING.to_owned(), message });
            // The stop may have killed the process, which clients would report as a crash.
            service.last_exit = None;
        }
    }
}

/// Shows a fault that stops the whole lease as the problem of every service, since clients of all releases show those.
fn show_outage(node: &HostNode, lease: LeaseId, services: &mut [ServiceStatus]) {
    let Some(fault) = node.faults.outage(lease) else { return };
    for service in services {
        service.problem = Some(problems::provider_fault(&fault.message));
        service.crash_warning = None;
    }
}

/// Status of a service whose lease has ended.
fn ended_service(seen: &ObservedService) -> ServiceStatus {
    let replicas: Vec<ReplicaStatus> = seen.replicas.iter().map(replica).collect();
    ServiceStatus {
        name: seen.name.clone(),
        desired: seen.desired,
        ready: 0,
        restarts: replicas.iter().fold(0, |sum: u32, replica| sum.saturating_add(replica.restarts)),
        last_exit: last_exit(&replicas),
        urls: Vec::new(),
        ports: Vec::new(),
        ips: Vec::new(),
        replicas,
        problem: None,
        crash_warning: None,
        volumes_restored_to: None,
    }
}

/// The most recent exit of all replicas.
fn last_exit(replicas: &[ReplicaStatus]) -> Option<LastExit> {
    replicas.iter().filter_map(|replica| replica.last_exit.clone()).max_by_key(|exit| exit.at_ms)
}

/// Adds to each service the reason why it does not run, and a warning if it crashes repeatedly.
fn add_problems(
    services: &mut [ServiceStatus],
    sent: &SaltedManifest,
    observed: Option<&ObservedLease>,
    known: Option<&Lease>,
    limits: &Leases,
) {
    let hash = format!("{:#x}", sent.hash());
    // Failures from before the workload became ready no longer matter.
    let is_settled = workload_state(observed, &hash) == WorkloadState::Ready;
    let failure = known.and_then(|lease| lease.failure.as_ref()).filter(|_| !is_settled);
    let diagnosis = problems::LeaseDiagnosis { hash: &hash, failure };
    let notice_at = known.map_or(Timestamp::EPOCH, |lease| lease.crash_notice_at);
    let warnings =
        observed.map(|observed| problems::crash_warnings(observed, limits, notice_at)).unwrap_or_default();
    for (service, asked) in services.iter_mut().zip(&sent.manifest().services) {
        let seen = observed.and_then(|all| all.services.iter().find(|seen| seen.name == service.name));
        service.problem = diagnosis.problem(asked, seen);
        let warning = warnings.iter().find(|(name, _)| *name == service.name);
        service.crash_warning = warning.map(|(_, warning)| warning.clone());
    }
}

fn paused_reason(paused_by: u8, has_manifest: bool) -> PausedReason {
    match (paused_by == ARBITER, has_manifest) {
        (true, _) => PausedReason::Arbiter,
        (false, false) => PausedReason::AwaitingManifest,
        (false, true) => PausedReason::NodeLost,
    }
}

fn services(
    node: &HostNode,
    lease: LeaseId,
    manifest: &LeaseManifest,
    observed: Option<&ObservedLease>,
) -> Vec<ServiceStatus> {
    let seen: BTreeMap<&str, &ObservedService> = observed
        .map(|observed| observed.services.iter().map(|service| (service.name.as_str(), service)).collect())
        .unwrap_or_default();
    let routes = node.router.routes(lease);
    let restored_to = volumes_restored_to(node, lease);
    let of = |service: &iono_manifest::Service| {
        let seen = seen.get(service.name.as_str()).copied().filter(|seen| !has_stand_in(seen));
        let replicas: Vec<ReplicaStatus> =
            seen.map(|seen| seen.replicas.iter().map(replica).collect()).unwrap_or_default();
        ServiceStatus {
            name: service.name.clone(),
            desired: u32::from(service.count),
            ready: seen.map_or(0, |seen| seen.ready),
            restarts: replicas.iter().fold(0, |sum: u32, replica| sum.saturating_add(replica.restarts)),
            last_exit: last_exit(&replicas),
            urls: urls(node, lease, &routes, &service.name),
            ports: ports(node, lease, &routes, &service.name),
            ips: leased_addresses(&routes, &service.name),
            replicas,
            problem: None,
            crash_warning: None,
            volumes_restored_to: restored_to.filter(|_| has_persistent_volume(service)),
        }
    };
    manifest.services.iter().map(of).collect()
}

/// Whether the engine runs a replica only to restore the service's volumes. That is none of the tenant's replicas.
fn has_stand_in(service: &ObservedService) -> bool {
    service.replicas.iter().any(|replica| replica.manifest_hash == runtime::volumes::STAND_IN_HASH)
}

/// URLs of a service.
fn urls(node: &HostNode, lease: LeaseId, routes: &[Route], name: &str) -> Vec<String> {
    let hosts = routes.iter().filter_map(|route| match route {
        Route::Host { host, service, .. } if service == name => Some(host),
        _ => None,
    });
    if node.is_light_node() {
        let opened = |host: &String| node.public_addresses.find(lease, &IngressName::Host(host.clone()));
        return hosts
            .filter_map(
                |host| if let Some(PublicAddress::Url(url)) = opened(host) { Some(url) } else { None },
            )
            .collect();
    }
    let config = node.config();
    hosts.map(|host| public_addresses::url(&node.router, &config.public, host)).collect()
}

/// Leased addresses of a service.
fn leased_addresses(routes: &[Route], name: &str) -> Vec<String> {
    let own = routes.iter().filter_map(|route| match route {
        Route::Address { listen, service, .. } if service == name => Some(listen.ip()),
        _ => None,
    });
    own.collect::<BTreeSet<_>>().into_iter().map(|address| address.to_string()).collect()
}

/// The TCP and UDP ports of a service, each with the public host and port at which visitors reach it.
fn ports(node: &HostNode, lease: LeaseId, routes: &[Route], name: &str) -> Vec<PortStatus> {
    let config = node.config();
    let provider_host = config.public.endpoint.rsplit_once(':').map_or("", |(host, _)| host);
    let mut ports = Vec::new();
    for route in routes {
        let (protocol, container_port, host, listening_port) = match route {
            Route::Port { protocol, listen, service, port } if service == name => {
                (*protocol, *port, provider_host.to_owned(), *listen)
            }
            Route::Address { protocol, listen, service, port } if service == name => {
                (*protocol, *port, listen.ip().to_string(), listen.port())
            }
            _ => continue,
        };
        // Visitors reach a light node at a port of its gateway. A port that the gateway has not opened is left out.
        let public_port = if node.is_light_node() {
            let ingress = IngressName::Port(name.to_owned(), container_port, protocol);
            let Some(PublicAddress::Port(port)) = node.public_addresses.find(lease, &ingress) else {
                continue;
            };
            port
        } else {
            listening_port
        };
        let protocol_name = match protocol {
            Protocol::Tcp => "tcp",
            Protocol::Udp => "udp",
        };
        ports.push(PortStatus {
            container_port,
            protocol: protocol_name.to_owned(),
            host,
            port: public_port,
        });
    }
    ports
}

fn replica(seen: &runtime::Replica) -> ReplicaStatus {
    ReplicaStatus {
        index: seen.index,
        state: match seen.state {
            runtime::ReplicaState::Created => ReplicaState::Created,
            runtime::ReplicaState::Starting => ReplicaState::Starting,
            runtime::ReplicaState::Ready => ReplicaState::Ready,
            runtime::ReplicaState::Restarting => ReplicaState::Restarting,
            runtime::ReplicaState::Exited => ReplicaState::Exited,
        },
        restarts: seen.restarts,
        started_at_ms: seen.started_at,
        image_digest: seen.image_digest.clone(),
        last_exit: seen.last_exit.as_ref().map(|exit| LastExit {
            code: exit.code,
            reason: exit.reason.to_string(),
            at_ms: exit.at,
        }),
    }
}
