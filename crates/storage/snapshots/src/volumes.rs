//! The persistent volumes that a manifest declares.

use std::path::Path;

use iono_client::{Error, ErrorKind, Result};
use iono_lease_api::ReplicaVolume;
use iono_manifest::{Service, Volume, VolumeKind};

/// One persistent volume of one replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeclaredVolume {
    /// The replica and the name of the volume.
    pub place: ReplicaVolume,
    /// The size of the volume in bytes.
    pub bytes: u64,
}

/// The persistent volumes of all replicas. It is an error if there is none, or if a snapshot could not tell two of them
/// apart.
pub fn declared_volumes<'a>(services: impl IntoIterator<Item = &'a Service>) -> Result<Vec<DeclaredVolume>> {
    let mut all = Vec::new();
    for service in services {
        require_separate_mounts(service)?;
        for volume in persistent(service) {
            all.extend((0..service.count.into()).map(|replica| DeclaredVolume {
                place: ReplicaVolume { service: service.name.clone(), replica, volume: volume.name.clone() },
                bytes: u64::from(volume.size) << 20,
            }));
        }
    }
    if all.is_empty() {
        return Err(Error::new(ErrorKind::Manifest, "the manifest has no persistent volume")
            .hint("a snapshot has only those; `iono cp` copies other files"));
    }
    Ok(all)
}

fn persistent(service: &Service) -> impl Iterator<Item = &Volume> {
    service.volumes.iter().filter(|volume| volume.kind == VolumeKind::Persistent)
}

fn require_separate_mounts(service: &Service) -> Result<()> {
    for outer in persistent(service) {
        let is_inside =
            |inner: &&Volume| inner.name != outer.name && Path::new(&inner.mount).starts_with(&outer.mount);
        if let Some(inner) = persistent(service).find(is_inside) {
            let why = format!(
                "the volume at {} of `{}` lies inside that at {}",
                inner.mount, service.name, outer.mount
            );
            return Err(Error::new(ErrorKind::Manifest, why)
                .hint("snapshots need volumes that are mounted side by side"));
        }
    }
    Ok(())
}
