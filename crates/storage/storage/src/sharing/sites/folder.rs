//! Finds the files of a local folder that a site publishes.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_sharing::{Site, is_site_path};

const PATH_RULE: &str =
    "a path in a site is UTF-8 of at most 1,024 bytes, without backslashes and control characters";

#[derive(Default)]
pub(super) struct SiteFolder {
    /// The files, by their paths in the site.
    pub(super) files: BTreeMap<String, LocalFile>,
    /// What is left out, each with its reason.
    pub(super) skipped: Vec<String>,
}

pub(super) struct LocalFile {
    pub(super) path: PathBuf,
    pub(super) size: u64,
}

/// Leaves out hidden files such as `.git` and `.env`, and links, which may lead anywhere. It stops early in a folder
/// that has too many files for a site.
pub(super) fn scan(root: &Path) -> Result<SiteFolder> {
    let mut found = SiteFolder::default();
    let mut unread_folders = vec![root.to_owned()];
    while found.files.len() <= Site::MAX_FILES
        && let Some(folder) = unread_folders.pop()
    {
        let cannot_read = format!("cannot read the folder {}", folder.display());
        for entry in folder.read_dir().or_fail(ErrorKind::Usage, &cannot_read)? {
            let entry = entry.or_fail(ErrorKind::Failed, &cannot_read)?;
            let metadata = entry.metadata().or_fail(ErrorKind::Failed, &cannot_read)?;
            let path = entry.path();
            let site_path = site_path(root, &path);
            let is_hidden = entry.file_name().as_encoded_bytes().starts_with(b".");
            if is_hidden && site_path.as_deref() != Some(".well-known") {
                found.skipped.push(format!("{} is hidden", path.display()));
            } else if metadata.is_dir() {
                unread_folders.push(path);
            } else if !metadata.is_file() {
                found.skipped.push(format!("{} is a link or a special file", path.display()));
            } else if let Some(site_path) = site_path {
                found.files.insert(site_path, LocalFile { path, size: metadata.len() });
            } else {
                let message = format!("{}: {PATH_RULE}", path.display());
                return Err(Error::new(ErrorKind::Usage, message).hint("nothing was sent"));
            }
        }
    }
    Ok(found)
}

fn site_path(root: &Path, path: &Path) -> Option<String> {
    let relative = path.strip_prefix(root).ok()?.to_str()?;
    is_site_path(relative).then(|| relative.to_owned())
}
