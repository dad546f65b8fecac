//! When a pod counts as ready: its first TCP port accepts connections, or the manifest's request succeeds. And
//! when it counts as hung.

use iono_runtime::{HttpProbe, Protocol, Service};
use k8s_openapi::api::core::v1::{HTTPGetAction, HTTPHeader, Probe, TCPSocketAction};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

const REQUEST_TIMEOUT_SECONDS: i32 = 5;

/// The startup probe of a service's container. A startup probe ends with its first success, so it does not disturb a
/// running service. The kubelet kills a container that uses up the probe's attempts. Only a service with a liveness
/// probe has asked to be killed, so all others get unlimited attempts.
pub(super) fn startup_probe(service: &Service) -> Option<Probe> {
    let ready = service.ready.as_ref().filter(|_| service.live.is_some());
    // There is at most one attempt a second.
    let attempts = ready.map_or(i32::MAX, |ready| to_i32(ready.within));
    let timeout_seconds = Some(REQUEST_TIMEOUT_SECONDS);
    Some(Probe { failure_threshold: Some(attempts), timeout_seconds, ..readiness_probe(service)? })
}

/// The liveness probe of a service's container. The kubelet begins with it when the startup probe has succeeded.
pub(super) fn liveness_probe(service: &Service) -> Option<Probe> {
    let live = service.live.as_ref()?;
    Some(Probe {
        http_get: Some(request(&live.http)),
        period_seconds: Some(to_i32(live.every)),
        timeout_seconds: Some(to_i32(live.timeout)),
        failure_threshold: Some(to_i32(live.failures)),
        ..Probe::default()
    })
}

/// The check that a replica is ready, on which the startup probe is built. Only services that an earlier release has
/// started keep it as a readiness probe, since the API server does not let a probe be removed.
pub(super) fn readiness_probe(service: &Service) -> Option<Probe> {
    let every_second = Probe { period_seconds: Some(1), failure_threshold: Some(3), ..Probe::default() };
    if let Some(http) = service.http_probe() {
        let host = service.compose_behaviour().ready_host;
        let http_headers = host.map(|value| vec![HTTPHeader { name: "Host".to_owned(), value }]);
        return Some(Probe {
            http_get: Some(HTTPGetAction { http_headers, ..request(http) }),
            ..every_second
        });
    }
    // UDP ports cannot be probed.
    let first = service.ports.iter().find(|port| port.protocol == Protocol::Tcp)?;
    let connect =
        TCPSocketAction { port: IntOrString::Int(first.number.into()), ..TCPSocketAction::default() };
    Some(Probe { tcp_socket: Some(connect), ..every_second })
}

fn request(http: &HttpProbe) -> HTTPGetAction {
    HTTPGetAction {
        path: Some(http.path.clone()),
        port: IntOrString::Int(http.port.into()),
        // A default would stay behind when the request is removed from the manifest.
        scheme: Some("HTTP".to_owned()),
        ..HTTPGetAction::default()
    }
}

fn to_i32(number: u32) -> i32 {
    i32::try_from(number).unwrap_or(i32::MAX)
}
