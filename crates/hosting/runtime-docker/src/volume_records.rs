//! Which persistent volumes were made. Without this knowledge, one that is gone would be made anew, empty.
//!
//! Each persistent volume has two records. One is an empty volume in the engine, which outlives the daemon's disk. The
//! other is an empty file among the daemon's own, which outlives `docker system prune`. A volume from an earlier
//! release has neither, and is known only by its container's mounts.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fmt, fs};

use bollard::models::VolumeCreateRequest;
use bollard::query_parameters::RemoveVolumeOptions;
use iono_primitives::LeaseId;
use iono_runtime::{RuntimeError, disk_error};

use crate::engine::labels::Container;
use crate::engine::{Engine, ignore_missing, to_runtime_error};
use crate::folders::{create_private, entries};

/// The kind of the engine's volumes in their labels.
const KIND: &str = "volume-record";
/// Name of the file that holds the path of the data folder that was last marked as this provider's.
const FOLDER_FILE: &str = "folder";

/// One persistent volume of one replica.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct VolumeId {
    pub(crate) lease: LeaseId,
    pub(crate) service: String,
    pub(crate) replica: u32,
    pub(crate) name: String,
}

impl VolumeId {
    /// Parses the text form of a volume's id. Names of services and volumes are DNS labels, which have no dot.
    fn parse(text: &str) -> Option<Self> {
        let parts: Vec<&str> = text.split('.').collect();
        let [lease, service, replica, name] = parts[..] else { return None };
        Some(Self {
            lease: lease.parse().ok()?,
            service: service.to_owned(),
            replica: replica.parse().ok()?,
            name: name.to_owned(),
        })
    }
}

impl fmt::Display for VolumeId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}.{}.{}.{}", self.lease, self.service, self.replica, self.name)
    }
}

/// The volumes that each source knows.
#[derive(Debug, Default)]
pub(crate) struct Recorded {
    in_engine: BTreeSet<VolumeId>,
    in_files: BTreeSet<VolumeId>,
    in_containers: BTreeSet<VolumeId>,
}

impl Recorded {
    pub(crate) fn all(&self) -> BTreeSet<&VolumeId> {
        self.in_engine.iter().chain(&self.in_files).chain(&self.in_containers).collect()
    }

    /// Whether a volume has both of its records.
    pub(crate) fn is_complete(&self, volume: &VolumeId) -> bool {
        self.in_engine.contains(volume) && self.in_files.contains(volume)
    }
}

#[derive(Debug)]
pub(crate) struct Records {
    engine: Arc<Engine>,
    dir: PathBuf,
    /// What the names of this owner's records begin with, in the engine and in `dir`.
    prefix: String,
}

impl Records {
    /// The records in `dir`, which need not exist yet.
    pub(crate) fn new(engine: Arc<Engine>, dir: PathBuf) -> Self {
        Self { prefix: format!("iono-{}-made-", engine.names.owner_hash()), engine, dir }
    }

    /// The volumes of a lease, or of all leases.
    pub(crate) async fn read(&self, lease: Option<LeaseId>) -> Result<Recorded, RuntimeError> {
        let (written, containers) =
            tokio::try_join!(self.read_written(lease), self.engine.containers(lease))?;
        Ok(Recorded { in_containers: containers.iter().flat_map(mounted_by).collect(), ..written })
    }

    /// As [`Records::read`], without a look at containers.
    pub(crate) async fn read_written(&self, lease: Option<LeaseId>) -> Result<Recorded, RuntimeError> {
        let parse = |name: &str| {
            let volume = VolumeId::parse(name.strip_prefix(&self.prefix)?)?;
            lease.is_none_or(|lease| volume.lease == lease).then_some(volume)
        };
        let volumes = self.engine.volumes(lease, KIND).await?;
        let files = entries(&self.dir)?;
        Ok(Recorded {
            in_engine: volumes.iter().filter_map(|volume| parse(&volume.name)).collect(),
            in_files: files.iter().filter_map(|file| parse(file.file_name()?.to_str()?)).collect(),
            ..Recorded::default()
        })
    }

    /// Records a volume; it may be recorded already.
    pub(crate) async fn add(&self, volume: &VolumeId) -> Result<(), RuntimeError> {
        let name = self.name(volume);
        let labels = Some(self.engine.names.labels(volume.lease, KIND));
        let request = VolumeCreateRequest { name: Some(name.clone()), labels, ..Default::default() };
        self.engine.docker()?.create_volume(request).await.map_err(to_runtime_error)?;
        if self.dir.join(&name).exists() { Ok(()) } else { self.write_file(&name, &[]) }
    }

    /// Removes the records of those volumes of a lease that are selected.
    pub(crate) async fn remove_where(
        &self,
        lease: LeaseId,
        selects: impl Fn(&VolumeId) -> bool,
    ) -> Result<(), RuntimeError> {
        let recorded = self.read_written(Some(lease)).await?;
        for volume in recorded.all() {
            if selects(volume) {
                let name = self.name(volume);
                ignore_missing(
                    self.engine.docker()?.remove_volume(&name, None::<RemoveVolumeOptions>).await,
                )?;
                self.remove_file(&name)?;
            }
        }
        Ok(())
    }

    /// Whether the data folder at this path is the one that was last marked as this provider's.
    pub(crate) fn has_folder(&self, path: &Path) -> bool {
        fs::read(self.dir.join(FOLDER_FILE)).is_ok_and(|known| known == path.as_os_str().as_encoded_bytes())
    }

    pub(crate) fn add_folder(&self, path: &Path) -> Result<(), RuntimeError> {
        self.write_file(FOLDER_FILE, path.as_os_str().as_encoded_bytes())
    }

    pub(crate) fn remove_folder(&self) -> Result<(), RuntimeError> {
        self.remove_file(FOLDER_FILE)?;
        // It stays while volumes are recorded in it.
        fs::remove_dir(&self.dir).ok();
        Ok(())
    }

    fn name(&self, volume: &VolumeId) -> String {
        format!("{}{volume}", self.prefix)
    }

    fn write_file(&self, name: &str, content: &[u8]) -> Result<(), RuntimeError> {
        let path = self.dir.join(name);
        create_private(&self.dir)
            .and_then(|()| iono_files::replace(&path, iono_files::OWNER_ONLY, content))
            .map_err(|error| disk_error("write", &path, &error))
    }

    fn remove_file(&self, name: &str) -> Result<(), RuntimeError> {
        let path = self.dir.join(name);
        match fs::remove_file(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(disk_error("remove", &path, &error)),
            _ => Ok(()),
        }
    }
}

/// The mount point of the volume to which `source`, the host's path of one of the container's mounts, belongs; `None`
/// for other mounts. A volume's files are in `<lease>/<service>/<replica>/<name>/data` or one level below. Only that
/// end of the path is compared, since the data folder may have moved.
pub(crate) fn file_system_of<'a>(container: &Container, source: &'a str) -> Option<&'a Path> {
    let replica_dir = format!("{}/{}/{}", container.lease, container.service, container.replica);
    let data = Path::new(source).ancestors().take(2).find(|folder| folder.ends_with("data"))?;
    let mount_point = data.parent()?;
    mount_point.parent()?.ends_with(replica_dir).then_some(mount_point)
}

/// The persistent volumes among a container's mounts.
fn mounted_by(container: &Container) -> Vec<VolumeId> {
    let sources = container.mounts.iter().filter_map(|mount| mount.source.as_deref());
    let names = sources.filter_map(|source| file_system_of(container, source)?.file_name()?.to_str());
    // Only the names of ephemeral volumes have a tilde.
    let persistent = names.filter(|name| !name.contains('~'));
    let volume = |name: &str| VolumeId {
        lease: container.lease,
        service: container.service.clone(),
        replica: container.replica,
        name: name.to_owned(),
    };
    persistent.map(volume).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_record_keeps_its_format() {
        let volume = VolumeId { lease: LeaseId(9), service: "my-db".into(), replica: 2, name: "data".into() };
        assert_eq!(volume.to_string(), "9.my-db.2.data");
        assert_eq!(VolumeId::parse("9.my-db.2.data"), Some(volume));
        for other in ["", "9.db.2", "9.db.2.data.tmp", "x.db.2.data"] {
            assert_eq!(VolumeId::parse(other), None, "{other}");
        }
    }
}
