//! The lock at which the devnets of all of a user's homes take turns, and the folder that it guards.

use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

use iono_error::{ErrorContext as _, ErrorKind, Result};
use nix::unistd::geteuid;

/// The folder of the machine-wide locks. Ports and Docker belong to the whole machine, so the path follows neither
/// `HOME` nor `TMPDIR`. Unlike `/tmp`, this folder outlasts a reboot, as a stopped devnet does.
const PARENT: &str = "/var/tmp";
const OWNER_ONLY: u32 = 0o700;

/// A machine-wide lock, which is released when this is dropped.
pub(crate) struct MachineLock {
    folder: PathBuf,
    _locked: File,
}

impl MachineLock {
    pub(crate) async fn take() -> Result<Self> {
        let folder = Path::new(PARENT).join(format!("ionosphere-devnets-{}", geteuid()));
        let cannot_lock = format!("cannot lock {}", folder.display());
        let taken = tokio::task::spawn_blocking(move || Self::wait_at(folder)).await;
        taken.unwrap_or_else(|panic| Err(panic.into())).or_fail(ErrorKind::Setup, &cannot_lock)
    }

    pub(crate) fn wait_at(folder: PathBuf) -> io::Result<Self> {
        DirBuilder::new().recursive(true).mode(OWNER_ONLY).create(&folder)?;
        // Everybody can write to the parent, so another user could have put a link or a folder there.
        let found = fs::symlink_metadata(&folder)?;
        if !found.is_dir() || found.uid() != geteuid().as_raw() {
            return Err(io::Error::other("it is not a folder of this user"));
        }
        let locked = File::open(&folder)?;
        locked.lock()?;
        Ok(Self { folder, _locked: locked })
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }
}
