//! Names and labels of everything that this runtime creates. It reads its state from the labels; they hold no
//! secret.
//!
//! The *owner* is the provider for which this runtime works. Several can share an engine, and each sees only the
//! objects with its own label.

use std::collections::HashMap;
use std::net::Ipv4Addr;
use std::time::Duration;

use bollard::models::{ContainerSummary, ContainerSummaryStateEnum, MountPoint};
use iono_primitives::LeaseId;
use iono_runtime::{HttpProbe, Live, Owner, Port, Protocol, RestartPolicy};
use sha2::{Digest, Sha256};

const PREFIX: &str = "network.ionosphere";
/// The label of an image that a tenant has uploaded. Its value is [`Names::owner_hash`].
pub(crate) const UPLOADED_IMAGE: &str = "network.ionosphere.uploaded";

fn label(name: &str) -> String {
    format!("{PREFIX}.{name}")
}

/// A filter for objects of one kind.
pub(crate) fn kind_filter(kind: &str) -> String {
    format!("{}={kind}", label("kind"))
}

/// Names of the owner's objects.
#[derive(Debug, Clone)]
pub(crate) struct Names {
    owner: String,
    /// Eight hex digits that identify the owner in names.
    owner_hash: String,
}

impl Names {
    pub(crate) fn new(owner: &Owner) -> Self {
        let owner = owner.to_string();
        let owner_hash = short_hash(&owner, 4);
        Self { owner, owner_hash }
    }

    /// Identifies the owner in names.
    pub(crate) fn owner_hash(&self) -> &str {
        &self.owner_hash
    }

    /// The filter for all objects of this owner, or for those of one lease.
    pub(crate) fn filter(&self, lease: Option<LeaseId>) -> HashMap<String, Vec<String>> {
        let mut labels = vec![format!("{}={}", label("owner"), self.owner)];
        labels.extend(lease.map(|lease| format!("{}={lease}", label("lease"))));
        HashMap::from([("label".to_owned(), labels)])
    }

    /// The labels of an object that belongs to a lease.
    pub(crate) fn labels(&self, lease: LeaseId, kind: &str) -> HashMap<String, String> {
        let mut labels = self.labels_without_lease(kind);
        labels.insert(label("lease"), lease.to_string());
        labels
    }

    /// The labels of an object that belongs to the owner itself.
    pub(crate) fn labels_without_lease(&self, kind: &str) -> HashMap<String, String> {
        HashMap::from([(label("owner"), self.owner.clone()), (label("kind"), kind.to_owned())])
    }

    pub(crate) fn network(&self, lease: LeaseId) -> String {
        format!("iono-{}-{lease}", self.owner_hash)
    }

    /// The bridge's interface name: at most 15 bytes, and `iono+` matches all of them in a firewall rule.
    pub(crate) fn bridge(&self, lease: LeaseId) -> String {
        format!("iono{}", short_hash(&self.network(lease), 5))
    }

    pub(crate) fn container(&self, lease: LeaseId, service: &str, replica: u32, spec: &str) -> String {
        let spec = spec.get(..8).unwrap_or(spec);
        format!("iono-{}-{lease}-{service}-{replica}-{spec}", self.owner_hash)
    }

    /// The container through which an image's files are inspected.
    pub(crate) fn inspection_container(&self, lease: LeaseId) -> String {
        format!("iono-{}-{lease}-look", self.owner_hash)
    }

    /// The container through which a replica's new volumes get the files of its image.
    pub(crate) fn filling_container(&self, lease: LeaseId, service: &str, replica: u32) -> String {
        format!("iono-{}-{lease}-{service}-{replica}-fill", self.owner_hash)
    }

    /// The container through which a replica's volumes are read after the lease's end.
    pub(crate) fn kept_volumes_container(&self, lease: LeaseId, service: &str, replica: u32) -> String {
        format!("iono-{}-{lease}-{service}-{replica}-kept", self.owner_hash)
    }

    /// The volume of a manifest. Every version has its own name, so that a new one is stored before the old one is
    /// removed.
    pub(crate) fn manifest(&self, lease: LeaseId, version: u64) -> String {
        format!("iono-{}-{lease}-manifest-{version}", self.owner_hash)
    }
}

fn short_hash(text: &str, bytes: usize) -> String {
    hex::encode(&Sha256::digest(text.as_bytes())[..bytes])
}

/// The lease of a labelled object.
pub(crate) fn lease_of(labels: &HashMap<String, String>) -> Option<LeaseId> {
    labels.get(&label("lease"))?.parse().ok()
}

/// The lease, service and replica of an engine event.
pub(crate) fn subject(labels: &HashMap<String, String>) -> Option<(LeaseId, String, u32)> {
    let service = labels.get(&label("service"))?.clone();
    Some((lease_of(labels)?, service, labels.get(&label("replica"))?.parse().ok()?))
}

/// A container of this owner, read from its labels and the engine's list.
#[derive(Debug, Clone)]
pub(crate) struct Container {
    pub(crate) id: String,
    pub(crate) lease: LeaseId,
    pub(crate) service: String,
    pub(crate) replica: u32,
    pub(crate) address: Ipv4Addr,
    /// Keyed hash of the container's settings; the container is replaced when it changes.
    pub(crate) spec: String,
    pub(crate) manifest_hash: String,
    /// The image as the manifest names it.
    pub(crate) image: String,
    /// The engine's id of the image.
    pub(crate) image_id: String,
    /// The registry's digest, or the image id if it came from no registry.
    pub(crate) digest: String,
    pub(crate) ports: Vec<Port>,
    /// How long it may take to become ready.
    pub(crate) ready_within: Duration,
    pub(crate) http_probe: Option<HttpProbe>,
    /// The header `Host` of its probes, if that is not its address.
    pub(crate) probe_host: Option<String>,
    /// The liveness probe, which restarts a hung replica.
    pub(crate) live: Option<Live>,
    pub(crate) is_sandboxed: bool,
    pub(crate) has_gpus: bool,
    /// Whether it may reach nothing outside its lease.
    pub(crate) is_sealed: bool,
    pub(crate) restart: RestartPolicy,
    /// Seconds that its process has to stop before it is killed.
    pub(crate) grace: i32,
    /// Bytes that its writable layer may hold.
    pub(crate) quota: u64,
    pub(crate) state: ContainerSummaryStateEnum,
    /// When the container was created, in seconds since 1970.
    pub(crate) created: i64,
    /// Its mounts, if it was listed by the engine.
    pub(crate) mounts: Vec<MountPoint>,
}

impl Container {
    pub(crate) fn is_running(&self) -> bool {
        self.state == ContainerSummaryStateEnum::RUNNING
    }

    /// The labels for a new container.
    pub(crate) fn labels(&self, names: &Names) -> HashMap<String, String> {
        let ports: Vec<_> = self.ports.iter().map(write_port).collect();
        let restart = match self.restart {
            RestartPolicy::Always => "always",
            RestartPolicy::OnFailure => "on-failure",
            RestartPolicy::Never => "never",
        };
        let own = [
            ("service", self.service.clone()),
            ("replica", self.replica.to_string()),
            ("address", self.address.to_string()),
            ("spec", self.spec.clone()),
            ("manifest", self.manifest_hash.clone()),
            ("image", self.image.clone()),
            ("image-id", self.image_id.clone()),
            ("digest", self.digest.clone()),
            ("ports", ports.join(",")),
            ("ready-within", self.ready_within.as_millis().to_string()),
            ("restart", restart.to_owned()),
            ("grace", self.grace.to_string()),
            ("quota", self.quota.to_string()),
            (
                "probe",
                self.http_probe
                    .as_ref()
                    .map(|http| format!("{} {}", http.port, http.path))
                    .unwrap_or_default(),
            ),
            ("probe-host", self.probe_host.clone().unwrap_or_default()),
            ("live", serde_json::to_string(&self.live).unwrap_or_default()),
            ("sandboxed", self.is_sandboxed.to_string()),
            ("gpus", self.has_gpus.to_string()),
            ("sealed", self.is_sealed.to_string()),
        ];
        let mut labels = names.labels(self.lease, "replica");
        labels.extend(own.map(|(name, value)| (label(name), value)));
        labels
    }

    /// Reads a container from its labels; `None` when labels are missing or invalid.
    pub(crate) fn read(summary: ContainerSummary) -> Option<Self> {
        let labels = summary.labels?;
        let get = |name: &str| labels.get(&label(name));
        let text = |name: &str| get(name).cloned();
        let ports = get("ports")?.split(',').filter(|port| !port.is_empty()).map(read_port);
        Some(Self {
            id: summary.id?,
            lease: lease_of(&labels)?,
            service: text("service")?,
            replica: get("replica")?.parse().ok()?,
            address: get("address")?.parse().ok()?,
            spec: text("spec")?,
            manifest_hash: text("manifest")?,
            image: text("image")?,
            image_id: text("image-id")?,
            digest: text("digest")?,
            ports: ports.collect::<Option<_>>()?,
            ready_within: Duration::from_millis(get("ready-within")?.parse().ok()?),
            restart: match get("restart")?.as_str() {
                "never" => RestartPolicy::Never,
                "on-failure" => RestartPolicy::OnFailure,
                _ => RestartPolicy::Always,
            },
            // Containers of earlier releases lack these six.
            live: get("live").and_then(|text| serde_json::from_str(text).ok()),
            http_probe: get("probe").and_then(|text| {
                let (port, path) = text.split_once(' ')?;
                Some(HttpProbe { path: path.to_owned(), port: port.parse().ok()? })
            }),
            probe_host: text("probe-host").filter(|host| !host.is_empty()),
            is_sandboxed: get("sandboxed").is_some_and(|text| text == "true"),
            has_gpus: get("gpus").is_some_and(|text| text == "true"),
            is_sealed: get("sealed").is_some_and(|text| text == "true"),
            mounts: summary.mounts.unwrap_or_default(),
            grace: get("grace")?.parse().ok()?,
            quota: get("quota")?.parse().ok()?,
            state: summary.state.unwrap_or(ContainerSummaryStateEnum::EMPTY),
            created: summary.created.unwrap_or(0),
        })
    }
}

/// Formats a port for a label: `number/protocol/external/service+service`.
fn write_port(port: &Port) -> String {
    format!("{}/{}/{}/{}", port.number, port.protocol, port.external, port.to.join("+"))
}

fn read_port(text: &str) -> Option<Port> {
    let mut parts = text.split('/');
    let number = parts.next()?.parse().ok()?;
    let protocol = if parts.next()? == "udp" { Protocol::Udp } else { Protocol::Tcp };
    let external = parts.next()?.parse().ok()?;
    let to = parts.next()?.split('+').filter(|name| !name.is_empty()).map(str::to_owned).collect();
    Some(Port { number, protocol, external, to })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_back_what_it_writes() {
        let owner = Owner { chain_id: 1, registry: [7; 20].into(), provider: iono_primitives::ProviderId(3) };
        let names = Names::new(&owner);
        let ports = vec![
            Port { external: 8080, to: vec!["api".into(), "db-1".into()], ..Port::new(80, Protocol::Tcp) },
            Port::new(53, Protocol::Udp),
        ];
        let container = Container {
            is_sealed: true,
            http_probe: None,
            probe_host: None,
            live: Some(Live::new(HttpProbe { path: "/up".into(), port: 80 })),
            is_sandboxed: false,
            has_gpus: false,
            mounts: Vec::new(),
            id: "c".into(),
            lease: LeaseId(9),
            service: "web".into(),
            replica: 2,
            address: [10, 0, 0, 5].into(),
            spec: "abcdef0123".into(),
            manifest_hash: "0x1".into(),
            image: "a:b".into(),
            image_id: "sha256:1".into(),
            digest: "sha256:2".into(),
            ports,
            ready_within: Duration::from_millis(1_500),
            restart: RestartPolicy::OnFailure,
            grace: 2,
            quota: 7,
            state: ContainerSummaryStateEnum::RUNNING,
            created: 4,
        };
        let summary = ContainerSummary {
            id: Some("c".into()),
            labels: Some(container.labels(&names)),
            state: Some(ContainerSummaryStateEnum::RUNNING),
            created: Some(4),
            ..Default::default()
        };
        assert_eq!(format!("{:?}", Container::read(summary).unwrap()), format!("{container:?}"));
        assert!(
            Container::read(ContainerSummary { labels: Some(HashMap::new()), ..Default::default() })
                .is_none()
        );
        assert!(names.bridge(LeaseId(u64::MAX)).len() <= 15);
        assert_ne!(names.network(LeaseId(1)), names.network(LeaseId(2)));
    }
}
