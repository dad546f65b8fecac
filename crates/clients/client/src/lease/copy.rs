//! Copies files and folders into and out of a service. A file is replaced only by a complete one, and an interrupted copy
//! continues.

mod archive;
mod download;
mod journal;
mod partial_file;
mod source;
mod transfer;
mod upload;

use std::path::{Path, PathBuf};

use iono_lease_api::FilePath;
use serde::Serialize;

use self::journal::Journal;
use self::transfer::Transfer;
use super::Lease;
use crate::error::{Error, ErrorContext, ErrorKind, Result};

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
        self.upload_filtered(from, to, |_| true).await
    }

    /// [`Lease::upload`] of those files and folders below `from` whose real paths `keeps` accepts.
    pub async fn upload_filtered(
        &self,
        from: &Path,
        to: &FilePath,
        keeps: impl Fn(&Path) -> bool + Send + 'static,
    ) -> Result<Uploaded> {
        std::fs::metadata(from).or_fail(ErrorKind::Usage, format_args!("cannot read {}", from.display()))?;
        let (folder, name) = remote_target(from, &to.path)?;
        let at = format!("{}:{}:{}/{name}", self.id, to.service, folder.trim_end_matches('/'));
        let source = from.to_owned();
        let entries = tokio::task::spawn_blocking(move || source::list(&source, &name, keeps)).await;
        let entries = entries
            .or_fail(ErrorKind::Failed, "interrupted")?
            .or_fail(ErrorKind::Failed, upload::UNREADABLE)?;
        let mut transfer =
            Transfer::start(self, Some(entries.iter().filter_map(|entry| entry.size).sum())).await?;
        let mut journal = Journal::open(&self.client, "to", from, &at);
        upload::run(&mut transfer, entries, &FilePath { path: folder, ..to.clone() }, &mut journal).await?;
        journal.finish();
        Ok(Uploaded { from: from.to_owned(), to: at, bytes: transfer.position.get() })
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
