//! What each replica of a service runs: a manifest without public ports, and the port that the gateway uses.

#[cfg(test)]
pub(crate) mod tests;

use std::time::Duration;

use alloy::primitives::keccak256;
use iono_client::images::is_own;
use iono_client::manifest::PreparedManifest;
use iono_client::order::ProviderFilter;
use iono_client::{Error, ErrorKind, Result};
use iono_gateway::ProbePath;
use iono_lease_api::{RESTORE_VARIABLE, RESTORED_BY_CONTROLLER};
use iono_manifest::{LeaseManifest, Protocol, Secret, Service, Volume, VolumeKind};
use iono_service_rules::Version;
use serde::{Deserialize, Serialize};

use crate::stored;

/// Each replica has its version in this variable, so a controller without files can read it at the provider.
pub(crate) const VERSION_VARIABLE: &str = "IONO_SERVICE_VERSION";
/// The version of a replica whose manifest has not been read. Real versions have 32 bits.
pub(crate) const UNKNOWN_VERSION: Version = Version(u64::MAX);

/// One version of a service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Workload {
    /// A hash of the other fields.
    pub version: Version,
    /// The manifest of one replica.
    pub manifest: PreparedManifest,
    /// Where the gateway sends requests.
    pub target: Target,
    /// The only providers that may run a replica; empty for all.
    pub allowed: Vec<u32>,
    /// The providers that may not run a replica.
    pub denied: Vec<u32>,
}

/// The port of a replica that gets the visitors' requests.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Target {
    /// The name of a service of the manifest.
    pub service: String,
    /// The port in its container.
    pub port: u16,
    /// The path that has to succeed. Without one, `/` may give any answer but a server's error.
    pub health_path: Option<String>,
}

/// What the owner has said about the target. The manifest decides the rest.
#[derive(Debug, Clone, Default)]
pub struct TargetOptions {
    /// The name of a service of the manifest.
    pub service: Option<String>,
    /// The port in its container.
    pub port: Option<u16>,
    /// The path at which a health check has to succeed.
    pub health_path: Option<String>,
}

impl Workload {
    /// Takes the public ports from a manifest, and names the version.
    pub(crate) fn new(
        mut manifest: PreparedManifest,
        target: Target,
        allowed: Vec<u32>,
        denied: Vec<u32>,
    ) -> Self {
        make_private(&mut manifest.lease);
        leave_start_to_controller(&mut manifest.lease);
        let mut workload = Self { version: Version(0), manifest, target, allowed, denied };
        let [a, b, c, d, ..] = keccak256(stored::encode(&workload)).0;
        workload.version = Version(u32::from_be_bytes([a, b, c, d]).into());
        for service in &mut workload.manifest.lease.services {
            service.env.insert(VERSION_VARIABLE.to_owned(), Secret::new(version_name(workload.version)));
        }
        workload
    }

    pub(crate) fn own_images(&self) -> Vec<String> {
        let images = self.manifest.lease.services.iter().map(|service| service.image.clone());
        images.filter(|image| is_own(image)).collect()
    }

    /// The providers that the owner lets bid.
    pub fn provider_filter(&self) -> ProviderFilter {
        match (self.allowed.as_slice(), self.denied.as_slice()) {
            ([], []) => ProviderFilter::Anyone,
            ([], denied) => ProviderFilter::Denied(denied.to_vec()),
            (allowed, _) => ProviderFilter::Allowed(allowed.to_vec()),
        }
    }

    /// Whether the owner lets this provider run it.
    pub(crate) fn admits(&self, provider: u32) -> bool {
        (self.allowed.is_empty() || self.allowed.contains(&provider)) && !self.denied.contains(&provider)
    }

    /// The health path, if the owner has named it and not the manifest.
    pub(crate) fn named_health_path(&self) -> Option<&String> {
        let service = self.manifest.lease.service(&self.target.service);
        let of_manifest = service.and_then(|service| ready_path(service, self.target.port));
        self.target.health_path.as_ref().filter(|path| Some(*path) != of_manifest)
    }

    /// The longest time that the manifest gives one of its services to become ready.
    pub(crate) fn ready_within(&self) -> Duration {
        let checks = self.manifest.lease.services.iter().filter_map(|service| service.ready.as_ref());
        checks.map(|ready| Duration::from_secs(ready.within.into())).max().unwrap_or_default()
    }
}

/// A version as people see it.
pub(crate) fn version_name(version: Version) -> String {
    format!("{:08x}", version.0)
}

/// Takes the public ports out of a manifest. A public port of a replica would let visitors pass by the gateway and its
/// API keys.
fn make_private(manifest: &mut LeaseManifest) {
    manifest.endpoints.clear();
    for port in manifest.services.iter_mut().flat_map(|service| &mut service.expose) {
        port.global = false;
        port.public_port = false;
        port.ip = None;
        port.accept.clear();
        if port.protocol == Protocol::Http {
            port.protocol = Protocol::Tcp;
        }
    }
}

/// Marks the services whose volumes the controller restores. A replica with volumes waits until the controller has
/// restored them, and no other one waits.
fn leave_start_to_controller(manifest: &mut LeaseManifest) {
    for service in &mut manifest.services {
        service.env.remove(RESTORE_VARIABLE);
        if persistent_volume(service).is_some() {
            service.env.insert(RESTORE_VARIABLE.to_owned(), Secret::from(RESTORED_BY_CONTROLLER));
        }
    }
}

fn persistent_volume(service: &Service) -> Option<&Volume> {
    service.volumes.iter().find(|volume| volume.kind == VolumeKind::Persistent)
}

fn refusal(why: String, hint: &str) -> Error {
    Error::new(ErrorKind::Manifest, why).hint(hint)
}

/// Refuses what cannot be a replica, which is closed and ordered anew at any time.
pub(crate) fn require_replaceable(services: &[Service], has_snapshots: bool) -> Result<()> {
    for service in services {
        let name = &service.name;
        if let Some(volume) = persistent_volume(service).filter(|_| !has_snapshots) {
            let why = format!(
                "`{name}` keeps data in the persistent volume at {}, and replacing a replica would delete it",
                volume.mount
            );
            return Err(refusal(
                why,
                "add --snapshot-every, keep the data elsewhere, or run it as one lease: `iono deploy --renew`",
            ));
        }
        if service.run_once {
            let why = format!("`{name}` has `restart: never`, and a replica has to keep running");
            return Err(refusal(why, "leave that line out; `iono run` is for commands that end"));
        }
        if service.sealed {
            let why = format!("`{name}` is sealed, so the gateway could not reach it");
            return Err(refusal(why, "leave `sealed` out"));
        }
    }
    Ok(())
}

impl Target {
    /// Finds the port that gets the requests.
    pub(crate) fn choose(services: &[Service], options: &TargetOptions) -> Result<Self> {
        let (service, port) = choose_port(services, options)?;
        if service.count > 1 {
            let why =
                format!("`{}` has {} containers, and a replica serves with one", service.name, service.count);
            return Err(refusal(why, "set its count to 1, and give the number with --replicas"));
        }
        let health_path = options.health_path.as_ref().or(ready_path(service, port)).cloned();
        if let Some(path) = &health_path {
            path.parse::<ProbePath>().map_err(|error| Error::new(ErrorKind::Usage, error))?;
        }
        Ok(Self { service: service.name.clone(), port, health_path })
    }
}

/// The path at which the manifest has the provider check this port.
fn ready_path(service: &Service, port: u16) -> Option<&String> {
    let probe = service.ready.as_ref()?.http.as_ref()?;
    (probe.port == port).then_some(&probe.path)
}

fn choose_port<'a>(services: &'a [Service], options: &TargetOptions) -> Result<(&'a Service, u16)> {
    let is_named = |service: &&Service| options.service.as_ref().is_none_or(|name| *name == service.name);
    let named: Vec<&Service> = services.iter().filter(is_named).collect();
    match (named.as_slice(), options.port) {
        ([], _) => {
            let names: Vec<&str> = services.iter().map(|service| service.name.as_str()).collect();
            let why = format!("--service names none of the file's services: {}", names.join(", "));
            return Err(Error::new(ErrorKind::Usage, why));
        }
        ([only], Some(port)) => return Ok((*only, container_port(only, port)?)),
        _ => {}
    }
    let mut candidates = public_ports(&named, Protocol::Http, options.port);
    if candidates.is_empty() {
        candidates = public_ports(&named, Protocol::Tcp, options.port);
    }
    let hint = "name the one that serves HTTP with --service and --port";
    match candidates.as_slice() {
        [only] => Ok(*only),
        [] => Err(refusal("the gateway finds no public port to send requests to".to_owned(), hint)),
        several => {
            let names: Vec<String> =
                several.iter().map(|(service, port)| format!("{}:{port}", service.name)).collect();
            Err(refusal(format!("the gateway serves one port, and there are {}", names.join(", ")), hint))
        }
    }
}

/// Checks a port that the owner has named. A service that lists no port may listen at any.
fn container_port(service: &Service, named: u16) -> Result<u16> {
    let ports: Vec<u16> = service.expose.iter().map(|exposed| exposed.port).collect();
    if ports.is_empty() || ports.contains(&named) {
        return Ok(named);
    }
    let listed: Vec<String> = ports.iter().map(u16::to_string).collect();
    let why = format!(
        "--port is {named}, and the container of `{}` listens at {}",
        service.name,
        listed.join(", ")
    );
    Err(Error::new(ErrorKind::Usage, why).hint("name the port in the container, or add this one to the file"))
}

fn public_ports<'a>(
    services: &[&'a Service],
    protocol: Protocol,
    wanted: Option<u16>,
) -> Vec<(&'a Service, u16)> {
    let mut found = Vec::new();
    for service in services {
        for exposed in &service.expose {
            if exposed.global
                && exposed.protocol == protocol
                && wanted.is_none_or(|port| port == exposed.port)
            {
                found.push((*service, exposed.port));
            }
        }
    }
    found
}
