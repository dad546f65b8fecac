//! A folder for secrets that another program needs for a moment.

use std::path::{Path, PathBuf};

use iono_client::{Result, files};

/// A private folder that is removed when dropped.
pub(crate) struct TemporaryFolder(PathBuf);

impl TemporaryFolder {
    pub(crate) fn create(parent: &Path) -> Result<Self> {
        let path = parent.join(format!("iono-{:032x}", rand::random::<u128>()));
        files::private_dir(&path)?;
        Ok(Self(path))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for TemporaryFolder {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}
