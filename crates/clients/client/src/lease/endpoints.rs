//! Where a workload is reached.

use std::fmt;

use iono_lease_api::ServiceStatus;
use schemars::JsonSchema;
use serde::Serialize;

/// Public URLs, ports and addresses of a workload.
#[derive(Debug, Clone, Default)]
pub(crate) struct WorkloadEndpoints {
    pub(crate) urls: Vec<String>,
    pub(crate) ports: Vec<PublicPort>,
    pub(crate) ips: Vec<String>,
}

/// A public port and the container port behind it.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct PublicPort {
    /// The service's name.
    pub service: String,
    /// The port in the container.
    pub container_port: u16,
    /// `tcp` or `udp`.
    pub protocol: String,
    /// The public host.
    pub host: String,
    /// The public port.
    pub port: u16,
}

impl fmt::Display for PublicPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { service, container_port, protocol, host, port } = self;
        write!(f, "{host}:{port} → {service} {container_port}/{protocol}")
    }
}

impl WorkloadEndpoints {
    /// Collects them from a provider's status.
    pub(crate) fn from_services(services: &[ServiceStatus]) -> Self {
        let ports = services.iter().flat_map(|service| {
            service.ports.iter().map(|port| PublicPort {
                service: service.name.clone(),
                container_port: port.container_port,
                protocol: port.protocol.clone(),
                host: port.host.clone(),
                port: port.port,
            })
        });
        Self {
            urls: services.iter().flat_map(|service| service.urls.clone()).collect(),
            ports: ports.collect(),
            ips: services.iter().flat_map(|service| service.ips.clone()).collect(),
        }
    }
}
