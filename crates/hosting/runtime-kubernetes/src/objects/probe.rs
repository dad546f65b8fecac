//! When a pod counts as ready: its first TCP port accepts connections, or the manifest's request succeeds.

use iono_runtime::{Protocol, Service};
use k8s_openapi::api::core::v1::{HTTPGetAction, Probe, TCPSocketAction};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

const REQUEST_TIMEOUT_SECONDS: i32 = 5;

/// A startup probe ends with its first success, so it does not disturb a running service. It must never fail, since
/// the kubelet would kill the container.
pub(super) fn startup_probe(service: &Service) -> Option<Probe> {
    let timeout_seconds = Some(REQUEST_TIMEOUT_SECONDS);
    Some(Probe { failure_threshold: Some(i32::MAX), timeout_seconds, ..readiness_probe(service)? })
}

/// For services that earlier releases have started: the API server does not let a probe be removed.
pub(super) fn readiness_probe(service: &Service) -> Option<Probe> {
    let every_second = Probe { period_seconds: Some(1), failure_threshold: Some(3), ..Probe::default() };
    if let Some(http) = service.http_probe() {
        let request = HTTPGetAction {
            path: Some(http.path.clone()),
            port: IntOrString::Int(http.port.into()),
            // A default would stay behind when the request is removed from the manifest.
            scheme: Some("HTTP".to_owned()),
            ..HTTPGetAction::default()
        };
        return Some(Probe { http_get: Some(request), ..every_second });
    }
    // UDP ports cannot be probed.
    let first = service.ports.iter().find(|port| port.protocol == Protocol::Tcp)?;
    let connect =
        TCPSocketAction { port: IntOrString::Int(first.number.into()), ..TCPSocketAction::default() };
    Some(Probe { tcp_socket: Some(connect), ..every_second })
}
