//! Persistent volumes as tar archives that keep owners, modes and times.
//!
//! A snapshot is one archive, with a folder `SERVICE/REPLICA/VOLUME` for each volume. The entries of one such folder
//! are that volume's *part* of the snapshot.

#[cfg(test)]
mod tests;

use std::io;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use iono_primitives::LeaseId;
use tar::Header;

use crate::archive::{self, Form};
use crate::{
    ByteStream, ReplicaShell, Runtime, RuntimeError, Service, Volume, VolumeKind, Workload, shell, shell_copy,
};

/// The manifest hash of replicas that an engine runs only to restore volumes.
pub const STAND_IN_HASH: &str = "restore";
/// The two empty blocks that end a tar archive.
static END: [u8; 1_024] = [0; 1_024];
/// How many times as large as its volume an archive may be. The headers of many small files can make an archive larger
/// than its volume.
const MAX_ARCHIVE_MULTIPLE: u64 = 2;
/// Empties the folder `$1`, and unpacks an archive whose top folder has the same name.
const REPLACE_SCRIPT: &str = r#"cd "$1" && rm -rf ./* ./.[!.]* ./..?* && umask 0 && tar -xf - -C .. && sync"#;

/// One persistent volume of one replica.
#[derive(Debug, Clone)]
pub struct PersistentVolume {
    /// The lease that the volume belongs to.
    pub lease: LeaseId,
    /// The service that mounts the volume.
    pub service: Arc<Service>,
    /// Number of the replica within its service, from 0.
    pub replica: u32,
    /// The volume as the service declares it.
    pub volume: Volume,
}

impl PersistentVolume {
    /// The persistent volumes of all replicas of a workload.
    #[must_use]
    pub fn all(workload: &Workload) -> Vec<Self> {
        let mut all = Vec::new();
        for service in workload.services.iter().cloned().map(Arc::new) {
            for volume in service.volumes.iter().filter(|volume| volume.kind == VolumeKind::Persistent) {
                all.extend((0..service.replicas).map(|replica| Self {
                    lease: workload.lease,
                    service: Arc::clone(&service),
                    replica,
                    volume: volume.clone(),
                }));
            }
        }
        all
    }

    /// The volume's folder in a snapshot.
    #[must_use]
    pub fn folder(&self) -> String {
        format!("{}/{}/{}", self.service.name, self.replica, self.volume.name)
    }

    /// The last part of its path in the container, which is the top folder of an engine's archive.
    fn mount_name(&self) -> PathBuf {
        Path::new(&self.volume.path).file_name().unwrap_or_default().into()
    }

    /// Turns the volume's part of a snapshot into a complete archive, whose entries lie in the folder `top`.
    pub fn archive_below(&self, top: impl Into<PathBuf>, part: ByteStream) -> ByteStream {
        let max_bytes = (u64::from(self.volume.size_mib) << 20) * MAX_ARCHIVE_MULTIPLE;
        shell_copy::at_most(with_end(moved(part, self.folder().into(), top.into())), max_bytes)
    }

    /// Replaces its content with its part of a snapshot, in a container that has it mounted and runs as root.
    ///
    /// # Errors
    /// As [`Runtime::write_volume`].
    pub async fn replace_by(&self, shell: &dyn ReplicaShell, part: ByteStream) -> Result<(), RuntimeError> {
        let path = self.volume.path.as_str();
        let archive = self.archive_below(self.mount_name(), part);
        shell::run_with_input(shell, REPLACE_SCRIPT, &[path], archive).await?.check(path)
    }
}

/// All persistent volumes of a workload as one archive.
///
/// # Errors
/// When the first one cannot be read. A later failure ends the archive with an error.
pub async fn snapshot(runtime: Arc<dyn Runtime>, workload: &Workload) -> Result<ByteStream, RuntimeError> {
    let parts = stream::iter(PersistentVolume::all(workload)).then(move |volume| {
        let runtime = Arc::clone(&runtime);
        async move {
            let archive = runtime.read_volume(&volume).await;
            archive.map(|archive| moved(archive, volume.mount_name(), volume.folder().into()))
        }
    });
    shell_copy::with_first_piece(with_end(parts.try_flatten().boxed())).await
}

fn with_end(parts: ByteStream) -> ByteStream {
    parts.chain(stream::iter([Ok(Bytes::from_static(&END))])).boxed()
}

/// Moves all entries from one folder to another, and fails for any that lies elsewhere.
fn moved(archive: ByteStream, from: PathBuf, to: PathBuf) -> ByteStream {
    archive::rewrite_as(Form::Part, archive, move |mut entry, builder| {
        let kind = entry.header.entry_type();
        // No tenant may make a device, and an engine unpacks with more rights than a container has.
        if kind.is_block_special() || kind.is_character_special() {
            return Ok(());
        }
        entry.path = moved_path(&entry.path, &from, &to)?;
        if kind.is_hard_link() {
            entry.link = entry.link.map(|target| moved_path(&target, &from, &to)).transpose()?;
        }
        entry.header = plain_header(&entry.header)?;
        entry.append_to(builder)
    })
}

fn moved_path(path: &Path, from: &Path, to: &Path) -> io::Result<PathBuf> {
    match path.strip_prefix(from) {
        Ok(inner) if inner.components().all(|part| matches!(part, Component::Normal(_))) => {
            Ok(to.join(inner))
        }
        _ => Err(io::Error::other(format!("an entry lies outside of {}", from.display()))),
    }
}

/// A header without the old path, and without names of owners, which may stand for other ids where it is unpacked.
fn plain_header(old: &Header) -> io::Result<Header> {
    let mut header = Header::new_gnu();
    header.set_entry_type(old.entry_type());
    header.set_size(old.size()?);
    header.set_mode(old.mode()?);
    header.set_uid(old.uid()?);
    header.set_gid(old.gid()?);
    header.set_mtime(old.mtime()?);
    Ok(header)
}
