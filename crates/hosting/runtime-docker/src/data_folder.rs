//! The folder with volumes, saved logs, copies of manifests, uploaded blobs and the list of fetched images.
//!
//! The mount point of a missing disk is empty, and so looks like the folder of a first start. So the folder has a file
//! as a mark, and [`Records`] outside of the folder say whether there has to be one. Nothing is written to a folder
//! that has lost its mark.
//!
//! An *owner* is a party that runs containers, such as a provider or its challenges. Several may share the folder.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use iono_files::{Evidence, FolderError, MarkedFolder};
use iono_runtime::{RuntimeError, disk_error, remove_dir};
use nix::unistd::{AccessFlags, access};

use crate::folders::entries;
use crate::volume_records::Records;

/// The folder's entries. Each has a subfolder for every owner, such as a provider and its challenges.
const KINDS: [&str; 5] = ["images", "logs", "manifests", "uploads", "volumes"];

/// The end of every message about missing data.
pub(crate) const WAY_ON: &str =
    "if it is lost for good, the machine's owner stops the daemon and runs `accept-loss`";

#[derive(Debug)]
pub(crate) struct DataFolder {
    marked: MarkedFolder,
    owner_hash: String,
    pub(crate) records: Records,
    /// Whether this process has seen the mark. The records may be on the same disk, and vanish with it.
    has_seen_mark: AtomicBool,
}

impl DataFolder {
    pub(crate) fn new(path: PathBuf, owner_hash: &str, records: Records) -> Self {
        // Owners share the folder, so the mark names none of them.
        let marked = MarkedFolder { path, role: "leases", owner: "docker".to_owned() };
        Self { marked, owner_hash: owner_hash.to_owned(), records, has_seen_mark: AtomicBool::new(false) }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.marked.path
    }

    /// This owner's part of one of the [`KINDS`], which need not exist yet.
    pub(crate) fn own(&self, kind: &str) -> PathBuf {
        self.path().join(kind).join(&self.owner_hash)
    }

    /// Fails with [`RuntimeError::DataMissing`] unless the folder may be written to.
    pub(crate) async fn verify(&self) -> Result<(), RuntimeError> {
        if self.marked.verify().is_ok() {
            self.has_seen_mark.store(true, Ordering::Relaxed);
            // The kernel makes a file system read-only after errors of its disk.
            let writable = access(self.path(), AccessFlags::W_OK);
            return writable.map_err(|error| {
                missing(&FolderError::Io { path: self.path().to_owned(), error: error.into() })
            });
        }

        // The mark is missing or unusable. Whether data was lost depends on what the folder has, and on what it should
        // have.
        let state_is_present = KINDS.iter().any(|kind| self.own(kind).exists());
        let state_is_expected = self.has_seen_mark.load(Ordering::Relaxed)
            || self.records.has_folder(self.path())
            || (!state_is_present && !self.records.read(None).await?.all().is_empty());
        let found = self.marked.inspect(Evidence { state_is_expected, state_is_present });
        found.map(drop).map_err(|error| missing(&error))
    }

    /// Verifies the folder, and marks it if it is new or from an earlier release.
    pub(crate) async fn open(&self) -> Result<(), RuntimeError> {
        self.verify().await?;
        if self.has_seen_mark.load(Ordering::Relaxed) && self.records.has_folder(self.path()) {
            return Ok(());
        }
        self.mark()
    }

    /// Marks the folder without verifying it, and so accepts any loss of its content.
    pub(crate) fn mark(&self) -> Result<(), RuntimeError> {
        self.marked.accept_loss().map_err(write_error)?;
        self.has_seen_mark.store(true, Ordering::Relaxed);
        self.records.add_folder(self.path())
    }

    /// Removes what this owner has made. The last owner also removes the mark, and the folder if it is empty then.
    pub(crate) fn retire(&self) -> Result<(), RuntimeError> {
        let mut is_shared = false;
        for kind in KINDS {
            let shared = self.path().join(kind);
            if !shared.is_dir() {
                continue;
            }
            remove_dir(&self.own(kind))?;
            is_shared |= entries(&shared)?.iter().any(|entry| self.looks_like_an_owner(entry));
            // The machine's owner may have files in a folder of this name, and then it stays.
            fs::remove_dir(&shared).ok();
        }
        if is_shared {
            return Ok(());
        }
        self.records.remove_folder()?;
        self.has_seen_mark.store(false, Ordering::Relaxed);
        self.marked.remove(&[] as &[&str]).map_err(write_error)
    }

    fn looks_like_an_owner(&self, entry: &Path) -> bool {
        let name = entry.file_name().unwrap_or_default().as_encoded_bytes();
        name.len() == self.owner_hash.len() && name.iter().all(u8::is_ascii_hexdigit)
    }
}

fn missing(error: &FolderError) -> RuntimeError {
    RuntimeError::DataMissing(format!("{error}; {WAY_ON}"))
}

fn write_error(error: FolderError) -> RuntimeError {
    match error {
        FolderError::Io { path, error } => disk_error("write", &path, &error),
        other => missing(&other),
    }
}

#[cfg(test)]
impl DataFolder {
    /// The folder `disk` in `root`, with its records beside it and an engine that cannot be reached.
    pub(crate) fn below(root: &Path, owner_hash: &str) -> std::sync::Arc<Self> {
        let records = Records::new(crate::engine::Engine::nowhere(), root.join("records"));
        std::sync::Arc::new(Self::new(root.join("disk"), owner_hash, records))
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn write(path: &Path) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, "x").unwrap();
    }

    #[tokio::test]
    async fn a_released_folder_is_adopted_and_then_missed_even_without_volumes() {
        let root = tempfile::tempdir().unwrap();
        let folder = DataFolder::below(root.path(), "0000000a");
        write(&folder.own("manifests").join("7"));
        folder.open().await.unwrap();

        fs::rename(folder.path(), root.path().join("away")).unwrap();
        let restarted = DataFolder::below(root.path(), "0000000a");
        assert_matches!(restarted.open().await, Err(RuntimeError::DataMissing(_)));
        assert!(!folder.path().exists());

        fs::rename(root.path().join("away"), folder.path()).unwrap();
        restarted.open().await.unwrap();
    }

    #[test]
    fn retiring_removes_only_what_the_owner_made() {
        let root = tempfile::tempdir().unwrap();
        let provider = DataFolder::below(root.path(), "0000000a");
        let challenges = DataFolder::below(root.path(), "0000000b");
        let photo = provider.path().join("images/wedding.jpg");
        write(&photo);
        write(&provider.own("images").join("aa"));
        write(&challenges.own("logs").join("7/web.jsonl"));
        provider.mark().unwrap();

        provider.retire().unwrap();
        assert!(challenges.own("logs").exists() && challenges.marked.verify().is_ok());
        challenges.retire().unwrap();
        assert_eq!(entries(root.path()).unwrap(), [provider.path()]);
        assert_eq!(entries(provider.path()).unwrap(), [provider.path().join("images")]);
        assert_eq!(entries(&provider.path().join("images")).unwrap(), [photo]);
    }
}
