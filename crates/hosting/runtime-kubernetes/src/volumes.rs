//! What snapshots of volumes and their restore need on a cluster.

use std::time::Duration;

use iono_runtime::volumes::STAND_IN_HASH;
use iono_runtime::{ByteStream, RuntimeError, Service, User, Volume, VolumeKind, Workload, archive};

use crate::KubernetesConfig;
use crate::objects::VOLUME_GROUP;

/// The time for pulling the image, and for making and attaching the volumes.
const START_TIMEOUT: Duration = Duration::from_secs(180);
const IDLE_SCRIPT: &str = "trap exit TERM; while :; do sleep 3600 & wait; done";

/// A workload that stands in for `workload` during a restore: it runs the provider's own image, and only mounts the
/// persistent volumes. It has the same limits, so the volumes are made on nodes where the real replicas fit. The real
/// replicas later replace it as in any update.
pub(crate) fn stand_in(config: &KubernetesConfig, workload: &Workload) -> Result<Workload, RuntimeError> {
    let Some(image) = &config.probe_image else {
        return Err(RuntimeError::Engine("runtime.kubernetes.probe_image is not set".to_owned()));
    };
    let idle = |service: &Service| {
        let persistent = service.volumes.iter().filter(|volume| volume.kind == VolumeKind::Persistent);
        Service {
            command: ["/bin/sh", "-c", IDLE_SCRIPT].map(str::to_owned).to_vec(),
            user: Some(User { uid: 0, gid: Some(0) }),
            replicas: service.replicas,
            limits: service.limits.clone(),
            volumes: persistent.map(|volume| Volume { read_only: false, ..volume.clone() }).collect(),
            ready_within: START_TIMEOUT,
            ..Service::new(&service.name, image)
        }
    };
    let services = workload.services.iter().map(idle).filter(|service| !service.volumes.is_empty());
    Ok(Workload {
        lease: workload.lease,
        manifest_hash: STAND_IN_HASH.to_owned(),
        services: services.collect(),
    })
}

/// Changes a volume's archive so that it stays writable on another engine. On a cluster, every user of a pod can write
/// to a new volume through the group `VOLUME_GROUP`, which containers on other engines do not have. So if the top
/// folder belongs to root and that group, everybody gets the group's rights to it.
pub(crate) fn portable(volume: ByteStream) -> ByteStream {
    archive::rewrite_as(archive::Form::Part, volume, |mut entry, builder| {
        let header = &mut entry.header;
        let is_top = entry.path.components().count() == 1;
        if is_top && header.uid()? == 0 && i64::try_from(header.gid()?) == Ok(VOLUME_GROUP) {
            let mode = header.mode()?;
            let rights_of_group = (mode >> 3) & 0o7;
            header.set_mode(mode | rights_of_group);
        }
        entry.append_to(builder)
    })
}
