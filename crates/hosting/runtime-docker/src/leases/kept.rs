//! Reads and writes volumes while their replicas have no containers: after a lease's end, or to restore a snapshot
//! before its start. The engine copies only the files of containers. So a replica's volumes are mounted into a
//! container of an empty image, called a *reader*, which is never started.

use bollard::models::{ContainerCreateBody, HostConfig, Mount};
use iono_primitives::LeaseId;
use iono_runtime::volumes::PersistentVolume;
use iono_runtime::{ByteStream, RuntimeError, Service};

use super::Leases;
use crate::{copy, program_images};

/// The kind of these containers in their labels.
const KIND: &str = "kept-volumes";
/// The folder at which a volume is mounted while it is restored.
const RESTORED_FOLDER: &str = "volume";

impl Leases {
    /// See [`iono_runtime::Runtime::copy_out_kept`].
    pub(crate) async fn copy_out_kept(
        &self,
        lease: LeaseId,
        service: &Service,
        replica: u32,
        path: &str,
    ) -> Result<ByteStream, RuntimeError> {
        let name = self.engine.names.kept_volumes_container(lease, &service.name, replica);
        let lock = self.lease_locks.lock(lease).await;
        // The volumes are mounted at each call, since a reboot unmounts them.
        let mounts = self.volumes.mount_kept(lease, service, replica).await?;
        if !self.has_reader(&name, &mounts).await? {
            self.create_idle_container(lease, &name, mounts).await?;
        }
        drop(lock);
        copy::copy_out(&self.engine, &name, path).await.map_err(|error| match error {
            RuntimeError::NotFound(_) => {
                RuntimeError::NotFound(format!("there is no `{path}` in the kept volumes"))
            }
            other => other,
        })
    }

    /// Makes a persistent volume anew, with the content of its `part` of a snapshot. See
    /// [`iono_runtime::Runtime::write_volume`].
    pub(crate) async fn write_volume(
        &self,
        volume: &PersistentVolume,
        part: ByteStream,
    ) -> Result<(), RuntimeError> {
        let lease = volume.lease;
        let name = self.engine.names.kept_volumes_container(lease, &volume.service.name, volume.replica);
        let lock = self.lease_locks.lock(lease).await;
        self.remove_readers(lease).await?;
        let empty = self.volumes.make_anew(volume).await?;
        let mount = Mount { target: Some(format!("/{RESTORED_FOLDER}")), ..empty };
        self.create_idle_container(lease, &name, vec![mount]).await?;
        drop(lock);

        // The engine sets owner and mode of a folder only if it unpacks into the one above.
        let unpacked =
            copy::unpack(&self.engine, &name, "/", volume.archive_below(RESTORED_FOLDER, part)).await;
        self.remove_readers(lease).await?;
        unpacked?;
        // This writes the files to the disk, before a database relies on them.
        self.volumes.unmount_lease(lease).await
    }

    async fn create_idle_container(
        &self,
        lease: LeaseId,
        name: &str,
        mounts: Vec<Mount>,
    ) -> Result<(), RuntimeError> {
        let host =
            HostConfig { mounts: Some(mounts), network_mode: Some("none".to_owned()), ..Default::default() };
        let body = ContainerCreateBody {
            image: Some(program_images::import_empty(&self.engine).await?),
            cmd: Some(vec!["none".to_owned()]),
            labels: Some(self.engine.names.labels(lease, KIND)),
            host_config: Some(host),
            ..Default::default()
        };
        match self.engine.create_container(name, body.clone()).await {
            // Another provider on this engine removes unused images when it ends.
            Err(RuntimeError::NotFound(_)) => {
                program_images::import_empty(&self.engine).await?;
                self.engine.create_container(name, body).await.map(drop)
            }
            created => created.map(drop),
        }
    }

    /// Whether the container exists with these mounts. It has others after the data folder was moved.
    async fn has_reader(&self, name: &str, mounts: &[Mount]) -> Result<bool, RuntimeError> {
        let settings = match self.engine.inspect_container(name).await {
            Err(RuntimeError::NotFound(_)) => return Ok(false),
            inspected => inspected?.host_config.unwrap_or_default(),
        };
        let sources = settings.mounts.iter().flatten().map(|mount| &mount.source);
        Ok(sources.eq(mounts.iter().map(|mount| &mount.source)))
    }

    /// Removes the containers through which a lease's volumes were read.
    pub(super) async fn remove_readers(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        for reader in self.engine.containers_of_kind(Some(lease), KIND).await? {
            self.engine.remove_container(&reader.id.unwrap_or_default()).await?;
        }
        Ok(())
    }
}
