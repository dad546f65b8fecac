//! Copies files and folders into and out of a service. A file is replaced only by a complete one, and an interrupted copy
//! continues.
//!
//! A plain upload sends the files straight into the service. A *cached* upload first divides them into archives, called
//! *blobs*, which the provider stores by their digests, so that a later lease of the same escrow account needs no
//! transfer. Secrets, and whatever the cache does not deliver, go by a plain upload.

mod archive;
mod blob;
mod cached;
mod download;
mod journal;
mod packs;
mod partial_file;
mod source;
mod transfer;
mod upload;

use std::path::{Path, PathBuf};

use iono_error::{Error, ErrorContext, ErrorKind, Result};
use iono_lease_api::FilePath;
use schemars::JsonSchema;
use serde::Serialize;

use self::blob::Blob;
use self::journal::Journal;
use self::transfer::Transfer;
use super::Lease;

/// A copy into a service.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Uploaded {
    /// The local source.
    pub from: PathBuf,
    /// The destination as `LEASE:SERVICE:/path`.
    pub to: String,
    /// Size of the files.
    pub bytes: u64,
}

/// A copy out of a service.
#[derive(Debug, Clone, Serialize, JsonSchema)]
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

/// What an upload still has to send.
#[derive(Clone)]
struct UploadPlan {
    from: PathBuf,
    /// The remote folder that the entries go into.
    folder: String,
    /// The name that the source gets there.
    name: String,
    entries: Vec<source::Entry>,
}

impl UploadPlan {
    fn list(from: PathBuf, to: &str, keeps: impl Fn(&Path) -> bool) -> Result<Self> {
        std::fs::metadata(&from).or_fail(ErrorKind::Usage, format_args!("cannot read {}", from.display()))?;
        let (folder, name) = remote_target(&from, to)?;
        let entries = source::list(&from, &name, keeps).or_fail(ErrorKind::Failed, upload::UNREADABLE)?;
        Ok(Self { from, folder, name, entries })
    }

    /// The remote folder in the replica that `to` names.
    fn folder_at(&self, to: &FilePath) -> FilePath {
        FilePath { path: self.folder.clone(), ..to.clone() }
    }

    /// Adds what the cache has not delivered. A file that was deleted since it was listed is not missed.
    fn with_undelivered(mut self, entries: Vec<source::Entry>) -> Result<Self> {
        let from = &self.from;
        std::fs::metadata(from).or_fail(ErrorKind::Usage, format_args!("cannot read {}", from.display()))?;
        self.entries.extend(entries);
        self.entries.retain(|entry| entry.local.is_symlink() || entry.local.try_exists().unwrap_or(true));
        self.entries = source::with_folders(self.entries);
        Ok(self)
    }

    async fn send(self, transfer: &mut Transfer<'_>, to: &FilePath) -> Result<Uploaded> {
        let lease = transfer.lease;
        let folder = self.folder_at(to);
        let at = format!("{}:{}:{}/{}", lease.id, to.service, self.folder.trim_end_matches('/'), self.name);
        let mut journal = Journal::open(&lease.client, "to", &self.from, &at);
        upload::run(transfer, self.entries, &folder, &mut journal).await?;
        journal.finish();
        Ok(Uploaded { from: self.from, to: at, bytes: transfer.position.get() })
    }
}

/// The files for [`Lease::upload_cached`]. They are listed and hashed once, however many leases get them.
pub struct CachedUpload {
    blobs: Vec<Blob>,
    /// The files that no provider may keep after the lease's end.
    secrets: UploadPlan,
    total_bytes: u64,
}

impl CachedUpload {
    /// Lists files for the remote path `to` as [`Lease::upload_filtered`] does. Those whose names `is_secret` accepts
    /// are sent past the cache.
    pub async fn list(
        from: PathBuf,
        to: String,
        keeps: impl Fn(&Path) -> bool + Send + 'static,
        is_secret: fn(&Path) -> bool,
    ) -> Result<Self> {
        blocking(move || {
            let plan = UploadPlan::list(from, &to, keeps)?;
            let total_bytes = source::file_bytes(&plan.entries);
            let (secret, other): (Vec<_>, Vec<_>) =
                plan.entries.into_iter().partition(|entry| entry.size.is_some() && is_secret(&entry.name));
            let blobs = packs::divide(other).into_iter().map(Blob::new).collect();
            Ok(Self { blobs, secrets: UploadPlan { entries: secret, ..plan }, total_bytes })
        })
        .await
    }

    /// Hashes the files now, so that no paid lease waits for that. If this is cancelled, an upload does the rest.
    pub async fn hash_ahead(&self) {
        for blob in &self.blobs {
            blob.hashed().await;
        }
    }
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
    tokio::task::spawn_blocking(work).await.or_fail(ErrorKind::Failed, "interrupted")?
}

impl Lease {
    /// Copies a file or folder into a service. A path that ends with `/` keeps the source's name.
    pub async fn upload(&self, from: &Path, to: &FilePath) -> Result<Uploaded> {
        self.upload_filtered(from, to, |_| true).await
    }

    /// [`Lease::upload`] of those files and folders below `from` whose real paths `keeps` accepts.
    pub async fn upload_filtered(
        &self,
        from: &Path,
        to: &FilePath,
        keeps: impl Fn(&Path) -> bool + Send + 'static,
    ) -> Result<Uploaded> {
        let from = from.to_owned();
        let path = to.path.clone();
        let plan = blocking(move || UploadPlan::list(from, &path, keeps)).await?;
        let mut transfer = Transfer::start(self, Some(source::file_bytes(&plan.entries))).await?;
        plan.send(&mut transfer, to).await
    }

    /// Copies files to the path for which they were listed, in the replica of `to`. What the provider still has from a
    /// lease of the same wallet is not sent, and its size is returned. The provider may keep a copy after the lease's
    /// end. This is meant for a folder that is not in use yet: after a failure, files may be incomplete.
    pub async fn upload_cached(&self, files: &CachedUpload, to: &FilePath) -> Result<u64> {
        let plan = files.secrets.clone();
        let mut transfer = Transfer::start(self, Some(files.total_bytes)).await?;
        let cached::Outcome { reused_bytes, left } =
            cached::run(&mut transfer, &files.blobs, &plan.folder_at(to)).await?;
        let plan = blocking(move || plan.with_undelivered(left)).await?;
        transfer.position.set(files.total_bytes - source::file_bytes(&plan.entries));
        plan.send(&mut transfer, to).await?;
        Ok(reused_bytes)
    }

    /// Copies a file or folder out of a service, or out of the volumes that are kept after the lease's end. Nothing is
    /// written outside of `to`.
    pub async fn download(&self, from: &FilePath, to: &Path) -> Result<Downloaded> {
        self.download_within(from, to, u64::MAX).await
    }

    /// [`Lease::download`] that fails with [`ErrorKind::Usage`] before it writes more than `max_bytes`. Each file, folder
    /// and link counts 256 bytes besides its content.
    pub async fn download_within(&self, from: &FilePath, to: &Path, max_bytes: u64) -> Result<Downloaded> {
        let at = format!("{}:{}:{}", self.id, from.service, from.path);
        let mut transfer = Transfer::start(self, None).await?;
        let journal = Journal::open(&self.client, "from", to, &at);
        let unpacked = download::run(&mut transfer, from, to, journal, max_bytes).await?;
        Ok(Downloaded {
            from: at,
            to: to.to_owned(),
            bytes: transfer.position.get(),
            left_out: unpacked.skipped,
        })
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
    let name = from.file_name().or(full.file_name()).and_then(|name| name.to_str());
    name.map(|name| (folder, name.to_owned())).ok_or_else(|| {
        Error::new(ErrorKind::Usage, format!("{} has no name to keep", from.display()))
            .hint("name the destination in full")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn secrets_and_undelivered_files_that_still_exist_go_past_the_cache() {
        let dir = tempfile::tempdir().unwrap();
        for name in ["code", "gone", "key"] {
            std::fs::write(dir.path().join(name), name).unwrap();
        }
        let names = |entries: &[source::Entry]| -> Vec<String> {
            entries.iter().map(|entry| entry.name.display().to_string()).collect()
        };
        let listing =
            CachedUpload::list(dir.path().into(), "/top".into(), |_| true, |name| name.ends_with("key"));
        let files = listing.await.unwrap();
        let cached: Vec<_> = files.blobs.iter().flat_map(|blob| blob.pack.to_vec()).collect();
        assert_eq!(names(&cached), ["top", "top/code", "top/gone"]);
        std::fs::remove_file(dir.path().join("gone")).unwrap();
        let plain = files.secrets.with_undelivered(cached).unwrap();
        assert_eq!(names(&plain.entries), ["top", "top/code", "top/key"]);
    }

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
