//! The folder `devnet` in the home of `iono`, and the names of what lies in it.

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use iono_error::{Error, ErrorContext as _, ErrorKind, Result};

#[cfg(test)]
mod tests;

const STATE: &str = "devnet.json";
const REQUEST: &str = "request.json";
const STATUS: &str = "status.json";
const SAVED_CHAIN: &str = "chain.json.gz";
const ADDRESS_BOOK: &str = "addresses.json";
const DAEMONS: &str = "daemons";
const TENANT: &str = "tenant";
const LOGS: &str = "logs";
const IMAGE_ARCHIVE: &str = "image.tar";
const CLOCK_OFFSET: &str = "clock-offset";
const BASE_FEE: &str = "base-fee";

/// All that a devnet makes, in the order of deletion. The state is last, since it marks the folder as a devnet's.
const OWN_ENTRIES: [&str; 11] = [
    SAVED_CHAIN,
    TENANT,
    DAEMONS,
    LOGS,
    ADDRESS_BOOK,
    IMAGE_ARCHIVE,
    CLOCK_OFFSET,
    BASE_FEE,
    REQUEST,
    STATUS,
    STATE,
];

#[derive(Debug, Clone)]
pub(crate) struct Folder {
    root: PathBuf,
}

impl Folder {
    pub(crate) fn new(root: PathBuf) -> Self {
        Self { root }
    }

    pub(crate) fn root(&self) -> &Path {
        &self.root
    }

    pub(crate) fn state(&self) -> PathBuf {
        self.root.join(STATE)
    }

    pub(crate) fn request(&self) -> PathBuf {
        self.root.join(REQUEST)
    }

    pub(crate) fn status(&self) -> PathBuf {
        self.root.join(STATUS)
    }

    /// The file with the saved chain. It exists from the moment when the first start has set up the market.
    pub(crate) fn saved_chain(&self) -> PathBuf {
        self.root.join(SAVED_CHAIN)
    }

    pub(crate) fn address_book(&self) -> PathBuf {
        self.root.join(ADDRESS_BOOK)
    }

    /// The archive of the devnet's image. It exists only while Docker imports it.
    pub(crate) fn image_archive(&self) -> PathBuf {
        self.root.join(IMAGE_ARCHIVE)
    }

    /// The file with the clock's offset. It exists once the clock has been moved.
    pub(crate) fn clock_offset(&self) -> PathBuf {
        self.root.join(CLOCK_OFFSET)
    }

    /// The file with the base fee. It exists once the base fee has been set.
    pub(crate) fn base_fee(&self) -> PathBuf {
        self.root.join(BASE_FEE)
    }

    pub(crate) fn daemons(&self) -> PathBuf {
        self.root.join(DAEMONS)
    }

    /// The folder of a daemon's configuration, keys and data.
    pub(crate) fn daemon(&self, name: &str) -> PathBuf {
        self.daemons().join(name)
    }

    pub(crate) fn config_file(&self, name: &str) -> PathBuf {
        self.daemon(name).join("config.toml")
    }

    /// A home of `iono` for the funded tenant.
    pub(crate) fn tenant(&self) -> PathBuf {
        self.root.join(TENANT)
    }

    pub(crate) fn logs(&self) -> PathBuf {
        self.root.join(LOGS)
    }

    pub(crate) fn log(&self, name: &str) -> PathBuf {
        self.logs().join(format!("{name}.log"))
    }

    /// Locks the folder for as long as any process has the returned file open. The supervisor holds this lock, and the
    /// system releases it however the supervisor ends.
    pub(crate) fn lock(&self) -> Result<File> {
        let locked = File::open(&self.root).and_then(|folder| folder.lock().map(|()| folder));
        locked.or_fail(ErrorKind::Setup, format_args!("cannot lock {}", self.root.display()))
    }

    pub(crate) fn is_locked(&self) -> bool {
        let Ok(folder) = File::open(&self.root) else { return false };
        matches!(folder.try_lock_shared(), Err(TryLockError::WouldBlock))
    }

    /// Refuses a folder in which somebody else has put files with a devnet's names, since they would be deleted.
    pub(crate) fn require_own(&self) -> Result<()> {
        if let Err(error) = fs::read_dir(&self.root)
            && error.kind() != io::ErrorKind::NotFound
        {
            return Err(Error::new(ErrorKind::Setup, format!("cannot use {}: {error}", self.root.display()))
                .hint(
                    "run the command as the user who made the devnet, or choose another home with --home",
                ));
        }
        if self.state().exists() {
            return Ok(());
        }
        let Some(name) = OWN_ENTRIES.iter().find(|name| self.root.join(name).exists()) else { return Ok(()) };
        let message =
            format!("{} is not a devnet's folder, and `{name}` in it would be lost", self.root.display());
        Err(Error::new(ErrorKind::Setup, message).hint("move the folder, or choose another home with --home"))
    }

    /// Deletes what a devnet has made. The folder itself stays if the user has put anything else there.
    pub(crate) fn delete(&self) -> Result<()> {
        for name in OWN_ENTRIES {
            remove(&self.root.join(name))?;
        }
        let _ = fs::remove_dir(&self.root);
        Ok(())
    }
}

/// Removes a file or a folder, which need not exist. Of a link it removes only the link.
pub(crate) fn remove(path: &Path) -> Result<()> {
    let removed = match fs::symlink_metadata(path) {
        Ok(found) if found.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    };
    removed.or_fail(ErrorKind::Setup, format_args!("cannot delete {}", path.display()))
}
