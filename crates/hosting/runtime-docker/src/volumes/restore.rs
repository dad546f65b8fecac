//! Empty volumes for a restore.

use bollard::models::{Mount, MountType};
use iono_runtime::volumes::PersistentVolume;
use iono_runtime::{RuntimeError, UserIds};

use super::file_system::{Allocation, create_data_dir, prepare_volume, remove_volumes_where};
use super::{KIND, Volumes, can_mount};
use crate::image_files::Access;
use crate::volume_records::VolumeId;

/// A restored folder has this access until its archive gives it another.
const ROOT_ONLY: Access = Access { owner: UserIds { uid: 0, gid: 0 }, mode: 0o700 };

impl Volumes {
    /// Deletes a volume that no container uses, creates it again, and returns its mount without a target.
    pub(crate) async fn make_anew(&self, wanted: &PersistentVolume) -> Result<Mount, RuntimeError> {
        let &PersistentVolume { lease, ref service, replica, ref volume } = wanted;
        let id = VolumeId { lease, service: service.name.clone(), replica, name: volume.name.clone() };
        self.folder.open().await?;
        self.forget_where(lease, |known| *known == id).await?;
        let (typ, source) = if can_mount() {
            let dir = self.replica_dir(lease, &service.name, replica);
            remove_volumes_where(&dir, |name| name == volume.name).await?;
            let data = prepare_volume(&dir, &volume.name, volume.size_mib, Allocation::Preallocated).await?;
            create_data_dir(&data, ROOT_ONLY)?;
            (MountType::BIND, Some(data.to_string_lossy().into_owned()))
        } else {
            let mut earlier = self.engine.volumes(Some(lease), KIND).await?;
            earlier.retain(|known| known.name == self.engine_volume_name(&id));
            self.engine.remove_volumes(&earlier).await?;
            (MountType::VOLUME, self.engine_volume(lease, &service.name, replica, volume).await?)
        };
        self.folder.records.add(&id).await?;
        Ok(Mount { typ: Some(typ), source, ..Default::default() })
    }
}
