//! Gives a new volume the files that the image has at its path, as Docker does for the volumes of a Compose file.

use std::fs;
use std::path::Path;

use bollard::models::{ContainerCreateBody, Mount, MountType};
use iono_runtime::{RuntimeError, Volume, disk_error, remove_dir};
use nix::sys::statvfs::statvfs;

use super::file_system::unfinished_data_dir;
use super::{Volumes, image_volumes};
use crate::image_files::INSPECTION_KIND;
use crate::images::Image;
use crate::volume_records::VolumeId;

/// With fewer free bytes, a volume counts as full. A file system refuses a write while it still has a few blocks.
const FULL_BELOW_BYTES: u64 = 4 << 20;

impl Volumes {
    /// Fills the directory that becomes `data`. The engine copies the files when it creates a container with an empty
    /// volume, so this creates one that is never started.
    pub(super) async fn fill(
        &self,
        id: &VolumeId,
        volume: &Volume,
        image: &Image,
        data: &Path,
    ) -> Result<(), RuntimeError> {
        let name = self.engine.names.filling_container(id.lease, &id.service, id.replica);
        let folder = unfinished_data_dir(data);
        // A run that was killed may have left the container, and a part of the files.
        self.engine.remove_container(&name).await?;
        remove_dir(&folder)?;
        fs::create_dir(&folder).map_err(|error| disk_error("create", &folder, &error))?;

        let mut body = ContainerCreateBody {
            image: Some(image.id.clone()),
            // A container without a command cannot be created.
            cmd: Some(vec!["/".to_owned()]),
            labels: Some(self.engine.names.labels(id.lease, INSPECTION_KIND)),
            ..ContainerCreateBody::default()
        };
        body.host_config.get_or_insert_default().mounts = Some(mounts(&folder, volume, image));
        let created = self.engine.create_container_patiently(&name, body).await;
        self.engine.remove_container(&name).await?;
        match created {
            Ok(_) => Ok(()),
            Err(error @ RuntimeError::NoSpace(_)) if has_room(&folder) => Err(error),
            Err(error) => Err(tenants_fault(error, &id.service, volume)),
        }
    }
}

/// The mounts of the container that fills a volume, with an empty tmpfs over each other volume of the image. The engine
/// would copy each other volume that the image declares to its own disk, without a limit.
fn mounts(folder: &Path, volume: &Volume, image: &Image) -> Vec<Mount> {
    let others = image.volumes.iter().filter(|path| !image_volumes::is_same_path(path, &volume.path));
    let empty =
        |path: &String| Mount { typ: Some(MountType::TMPFS), target: Some(path.clone()), ..Mount::default() };
    others.map(empty).chain([image_volumes::mount(folder, &volume.path)]).collect()
}

/// Whether the volume is not full. A lack of space then concerns the engine's own disk.
fn has_room(folder: &Path) -> bool {
    statvfs(folder).is_ok_and(|stat| {
        stat.files_available() > 0 && stat.blocks_available() * stat.fragment_size() > FULL_BELOW_BYTES
    })
}

/// Turns a failure to fill a volume into an error that blames the manifest. The volume's space was allocated before, so
/// a full volume is no fault of this machine.
fn tenants_fault(error: RuntimeError, service: &str, volume: &Volume) -> RuntimeError {
    let Volume { name, path, size_mib, .. } = volume;
    let reason = match error {
        RuntimeError::NoSpace(_) => {
            format!(
                "the image's files in {path} do not fit the {size_mib} MiB of volume `{name}`; raise its `x-size`"
            )
        }
        RuntimeError::Engine(why) | RuntimeError::Refused(why) => {
            format!("the image's files in {path} cannot be copied into volume `{name}`: {why}")
        }
        other => return other,
    };
    RuntimeError::CannotStart { service: service.to_owned(), reason }
}
