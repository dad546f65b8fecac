//! A folder on an ext4 file system of its own, which can lose power.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;
use tempfile::NamedTempFile;

use super::run;

/// Of the image, which is sparse.
const BYTES: u64 = 4 << 30;

pub(super) struct Disk {
    image: NamedTempFile,
    folder: PathBuf,
}

impl Disk {
    /// Mounts a new file system at the folder, with a copy of its files.
    pub(super) fn replace(folder: &Path) -> Result<Self> {
        std::fs::create_dir_all(folder)?;
        let image = NamedTempFile::new()?;
        image.as_file().set_len(BYTES)?;
        let options = ["-q", "-E", "lazy_itable_init=1,lazy_journal_init=1", "-d"];
        run(Command::new("mkfs.ext4").args(options).arg(folder).arg(image.path()))?;
        let disk = Self { image, folder: folder.to_owned() };
        disk.mount()?;
        Ok(disk)
    }

    /// Shuts the file system down without writing its pages or its journal, and mounts it again.
    pub(super) fn cut_power(&self) -> Result<()> {
        // The folder is a mount point, and so not a part of this machine's own file system.
        run(Command::new("mountpoint").arg(&self.folder))?;
        run(Command::new("xfs_io").args(["-x", "-c", "shutdown"]).arg(&self.folder))?;
        self.unmount()?;
        self.mount()
    }

    fn mount(&self) -> Result<()> {
        // A new device each time: another test's mount namespace may still have the old one.
        let device = run(Command::new("losetup").args(["--find", "--show"]).arg(self.image.path()))?;
        // Without these ext4 writes by itself: every five seconds, and when a file replaces another.
        let options = "commit=600,noauto_da_alloc,noinit_itable";
        let mounted =
            run(Command::new("mount").args(["-t", "ext4", "-o", options, &device]).arg(&self.folder));
        // The device goes when it is unmounted.
        run(Command::new("losetup").args(["--detach", &device]))?;
        mounted.map(drop)
    }

    fn unmount(&self) -> Result<()> {
        run(Command::new("umount").arg("--lazy").arg(&self.folder)).map(drop)
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        // It is not mounted if the test has failed at that.
        let _ = self.unmount();
    }
}
