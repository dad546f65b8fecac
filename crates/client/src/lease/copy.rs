//! Copies files and folders into and out of a service, as tar streams.

use std::io::Read as _;
use std::path::{Path, PathBuf};

use futures::{StreamExt as _, TryStreamExt as _};
use iono_lease_api::FilePath;
use serde::Serialize;
use tokio_util::io::{ReaderStream, StreamReader, SyncIoBridge};

use super::Lease;
use super::archive::{Destination, pack, unpack};
use crate::error::{Error, ErrorContext, ErrorKind, Result};
use crate::remote::{Permission, RemoteContext, RemoteLease};

/// Buffer size between the archiver and the connection.
const PIPE_BUFFER_SIZE: usize = 256 << 10;
/// Largest copy from a provider: 1 TiB.
const MAX_COPY_SIZE: u64 = 1 << 40;

/// A copy into a service.
#[derive(Debug, Clone, Serialize)]
pub struct Uploaded {
    /// The local source.
    pub from: PathBuf,
    /// The destination as `LEASE:SERVICE:/path`.
    pub to: String,
    /// Size of the files.
    pub bytes: u64,
}

/// A copy out of a service.
#[derive(Debug, Clone, Serialize)]
pub struct Downloaded {
    /// The source as `LEASE:SERVICE:/path`.
    pub from: String,
    /// The local destination.
    pub to: PathBuf,
    /// Size of the files.
    pub bytes: u64,
    /// Entries that are devices, lead out of the destination, or have a folder in their place.
    pub left_out: Vec<String>,
}

impl Lease {
    /// Copies a file or folder into a service. A path that ends with `/` keeps the source's name.
    pub async fn upload(&self, from: &Path, to: &FilePath) -> Result<Uploaded> {
        let is_dir = std::fs::metadata(from)
            .or_fail(ErrorKind::Usage, format_args!("cannot read {}", from.display()))?
            .is_dir();
        let (folder, name) = remote_target(from, &to.path)?;
        let remote = self.connect(Permission::Write).await?;
        let at = format!("{}:{}:{}/{name}", self.id, to.service, folder.trim_end_matches('/'));
        let bytes =
            send_files(&remote, (from, is_dir), &FilePath { path: folder, ..to.clone() }, name).await?;
        Ok(Uploaded { from: from.to_owned(), to: at, bytes })
    }

    /// Copies a file or folder out of a service. Nothing is written outside of `to`.
    pub async fn download(&self, from: &FilePath, to: &Path) -> Result<Downloaded> {
        let remote = self.connect(Permission::Write).await?;
        let archive =
            remote.api.copy_out(remote.lease, from).await.or_remote("the provider did not give the files")?;
        let archive = archive.map_err(std::io::Error::other).boxed();
        let reader = SyncIoBridge::new(StreamReader::new(archive));
        let destination = Destination::new(to)?;
        let unpacked =
            tokio::task::spawn_blocking(move || unpack(reader.take(MAX_COPY_SIZE), &destination)).await;
        let (bytes, left_out) = unpacked
            .or_fail(ErrorKind::Failed, "interrupted")?
            .or_fail(ErrorKind::Provider, "the copy failed")?;
        let from = format!("{}:{}:{}", self.id, from.service, from.path);
        Ok(Downloaded { from, to: to.to_owned(), bytes, left_out })
    }
}

/// Copies a file or folder into a folder of a service, under this name. Returns its size.
async fn send_files(
    remote: &RemoteLease,
    (from, is_dir): (&Path, bool),
    to: &FilePath,
    name: String,
) -> Result<u64> {
    let (reader, writer) = tokio::io::duplex(PIPE_BUFFER_SIZE);
    let (source, writer) = (from.to_owned(), SyncIoBridge::new(writer));
    let archive = tokio::task::spawn_blocking(move || pack(writer, &source, &name, is_dir));
    let sent = remote.api.copy_in(remote.lease, to, ReaderStream::new(reader)).await;
    let packed = archive.await.or_fail(ErrorKind::Failed, "interrupted")?;
    // If reading the local files failed, the provider only reports the truncated archive: show the local error.
    match (packed, sent) {
        (Err(error), Err(sent)) if error.kind() == std::io::ErrorKind::BrokenPipe => {
            Err(sent).or_remote("the provider did not take the files")
        }
        (Err(error), _) => {
            Err(error).or_fail(ErrorKind::Failed, format_args!("cannot read {}", from.display()))
        }
        (Ok(_), Err(sent)) => Err(sent).or_remote("the provider did not take the files"),
        (Ok(bytes), Ok(())) => Ok(bytes),
    }
}

/// The remote folder and file name: `/data/` keeps the source's name, `/data/x` renames it to `x`.
fn remote_target(from: &Path, to: &str) -> Result<(String, String)> {
    let (folder, name) = to.rsplit_once('/').unwrap_or(("", to));
    let folder = if folder.is_empty() { "/".to_owned() } else { folder.to_owned() };
    if !name.is_empty() {
        return Ok((folder, name.to_owned()));
    }
    // `.` and `..` are resolved to get a name.
    let full = std::fs::canonicalize(from)
        .or_fail(ErrorKind::Usage, format_args!("cannot read {}", from.display()))?;
    let name = full.file_name().and_then(|name| name.to_str());
    name.map(|name| (folder, name.to_owned())).ok_or_else(|| {
        Error::new(ErrorKind::Usage, format!("{} has no name to keep", from.display()))
            .hint("name the destination in full")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trailing_slash_keeps_the_name() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("model.bin");
        std::fs::write(&file, "x").unwrap();
        assert_eq!(remote_target(&file, "/data/").unwrap(), ("/data".into(), "model.bin".into()));
        assert_eq!(remote_target(&file, "/data/other").unwrap(), ("/data".into(), "other".into()));
        assert_eq!(remote_target(&file, "/x").unwrap(), ("/".into(), "x".into()));
    }
}
