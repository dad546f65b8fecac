//! Sealed (encrypted) manifests, stored in the label of an empty engine volume: they can be found by any client of the
//! engine, and no container is needed to write a file. A new version gets its own volume before the old one is removed.
//! `docker volume prune` removes these volumes, since no container uses them, so a file in the data directory holds a
//! second copy.

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bollard::models::{Volume, VolumeCreateRequest};
use iono_primitives::LeaseId;
use iono_runtime::api::MAX_SEALED_MANIFEST;
use iono_runtime::{RuntimeError, disk_error};
use iono_telemetry::fail_point;

use crate::data_folder::DataFolder;
use crate::engine::{Engine, labels, to_runtime_error};
use crate::folders::{create_private, entries};

/// The kind of these volumes in their labels.
const KIND: &str = "manifest";
const SEALED: &str = "network.ionosphere.sealed";
const VERSION: &str = "network.ionosphere.version";

fn version(volume: &Volume) -> u64 {
    volume.labels.get(VERSION).and_then(|version| version.parse().ok()).unwrap_or(0)
}

/// The manifests of all leases.
#[derive(Debug)]
pub(crate) struct Manifests {
    engine: Arc<Engine>,
    folder: Arc<DataFolder>,
    /// Where the second copies are. It need not exist yet.
    dir: PathBuf,
}

impl Manifests {
    pub(crate) fn new(engine: Arc<Engine>, folder: Arc<DataFolder>) -> Self {
        Self { engine, dir: folder.own("manifests"), folder }
    }

    /// Manifest volumes, the newest first.
    async fn volumes(&self, lease: Option<LeaseId>) -> Result<Vec<Volume>, RuntimeError> {
        let mut volumes = self.engine.volumes(lease, KIND).await?;
        volumes.sort_by_key(|volume| std::cmp::Reverse(version(volume)));
        Ok(volumes)
    }

    /// The file with a lease's sealed manifest.
    fn file(&self, lease: LeaseId) -> PathBuf {
        self.dir.join(lease.to_string())
    }

    /// The leases that have a stored manifest.
    pub(crate) async fn leases(&self) -> Result<BTreeSet<LeaseId>, RuntimeError> {
        let volumes = self.volumes(None).await?;
        let files = entries(&self.dir)?;
        let in_files = files.iter().filter_map(|path| path.file_name()?.to_str()?.parse().ok());
        Ok(volumes.iter().filter_map(|volume| labels::lease_of(&volume.labels)).chain(in_files).collect())
    }

    /// See [`iono_runtime::Runtime::store_manifest`].
    pub(crate) async fn store(&self, lease: LeaseId, sealed: &[u8]) -> Result<(), RuntimeError> {
        if sealed.len() > MAX_SEALED_MANIFEST {
            let text = format!(
                "the sealed manifest has {} bytes, at most {MAX_SEALED_MANIFEST} are kept",
                sealed.len()
            );
            return Err(RuntimeError::Refused(text));
        }
        // The engine's volume is the primary copy: a full disk here must not keep a tenant from updating its
        // manifest.
        if let Err(error) = self.folder.verify().await.and_then(|()| self.write_file(lease, sealed)) {
            tracing::warn!(%lease, %error, "there is no second copy of the manifest");
        }
        let text = BASE64_STANDARD.encode(sealed);
        let old = self.volumes(Some(lease)).await?;
        if old.len() == 1 && old[0].labels.get(SEALED) == Some(&text) {
            return Ok(());
        }
        let next = old.first().map_or(0, version) + 1;
        let mut labels = self.engine.names.labels(lease, KIND);
        labels.extend([(SEALED.to_owned(), text), (VERSION.to_owned(), next.to_string())]);
        let name = Some(self.engine.names.manifest(lease, next));
        let request = VolumeCreateRequest { name, labels: Some(labels), ..Default::default() };
        self.engine.docker()?.create_volume(request).await.map_err(to_runtime_error)?;
        fail_point("docker.after_manifest");
        self.engine.remove_volumes(&old).await
    }

    fn write_file(&self, lease: LeaseId, sealed: &[u8]) -> Result<(), RuntimeError> {
        let path = self.file(lease);
        create_private(&self.dir)
            .and_then(|()| iono_files::replace(&path, iono_files::OWNER_ONLY, sealed))
            .map_err(|error| disk_error("write", &path, &error))
    }

    /// See [`iono_runtime::Runtime::load_manifest`].
    pub(crate) async fn load(&self, lease: LeaseId) -> Result<Option<Vec<u8>>, RuntimeError> {
        let volumes = self.volumes(Some(lease)).await?;
        let Some(text) = volumes.first().and_then(|volume| volume.labels.get(SEALED)) else {
            return self.restore(lease).await;
        };
        let damaged = |_| RuntimeError::Engine(format!("the stored manifest of lease {lease} is damaged"));
        BASE64_STANDARD.decode(text).map(Some).map_err(damaged)
    }

    /// Stores a manifest that was removed from the engine again, from its file.
    async fn restore(&self, lease: LeaseId) -> Result<Option<Vec<u8>>, RuntimeError> {
        let Ok(sealed) = fs::read(self.file(lease)) else {
            // The file may be on a disk that is not mounted.
            return self.folder.verify().await.map(|()| None);
        };
        tracing::warn!(%lease, "the engine had lost the stored manifest; it is put back");
        self.store(lease, &sealed).await?;
        Ok(Some(sealed))
    }

    /// Removes the stored manifest of a lease.
    pub(crate) async fn remove(&self, lease: LeaseId) -> Result<(), RuntimeError> {
        let volumes = self.volumes(Some(lease)).await?;
        self.engine.remove_volumes(&volumes).await?;
        let path = self.file(lease);
        match fs::remove_file(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(disk_error("remove", &path, &error)),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn only_this_user_reads_the_second_copies() {
        let dir = tempfile::tempdir().unwrap();
        let manifests = Manifests::new(Engine::nowhere(), DataFolder::below(dir.path(), "0000000a"));
        manifests.write_file(LeaseId(7), b"sealed").unwrap();
        let file = fs::metadata(manifests.file(LeaseId(7))).unwrap();
        assert_eq!(file.permissions().mode() & 0o777, 0o600);
    }
}
