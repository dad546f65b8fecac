//! A small file system in memory, for tests that fill a disk or measure its size. Needs root.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};

/// A file system that is mounted until this is dropped.
pub struct SmallDisk(PathBuf);

impl SmallDisk {
    /// Creates the folder `path` and mounts a file system of `mib` MiB there.
    ///
    /// # Errors
    /// When this process may not mount.
    pub fn mount(path: &Path, mib: u32) -> Result<Self> {
        std::fs::create_dir_all(path)?;
        let size = format!("size={mib}m");
        let mounted = Command::new("mount").args(["-t", "tmpfs", "-o", &size, "tmpfs"]).arg(path).status()?;
        ensure!(mounted.success(), "cannot mount at {}: run as root", path.display());
        Ok(Self(path.to_owned()))
    }

    /// The mount point.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // A lazy unmount also works while files on it are in use.
        drop(Command::new("umount").args(["--lazy", "--recursive"]).arg(&self.0).status());
    }
}
