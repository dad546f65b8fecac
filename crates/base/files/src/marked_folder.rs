//! Folders in which a daemon keeps state, and the marks by which it recognises them.
//!
//! The mount point of a missing disk looks like the folder of a first start. So a daemon marks its folder, and asks
//! something outside of it, such as the chain, whether there has to be state.

use std::path::{Path, PathBuf};
use std::{fmt, fs, io};

/// The file mode of a mark. A mark is no secret, and commands of another user read it.
const MARK_MODE: u32 = 0o644;

/// A folder with the state of one daemon. Its mark is the file `.ionosphere-ROLE`, whose first line is the owner.
#[derive(Debug, Clone)]
pub struct MarkedFolder {
    /// Where the folder is.
    pub path: PathBuf,
    /// What the folder is used for, such as `holder`. One folder can have marks of several roles.
    pub role: &'static str,
    /// Whose state it is, in one line. This must not change with a key, a path or a machine.
    pub owner: String,
}

/// What a daemon knows of its folder, apart from the mark.
#[derive(Debug, Clone, Copy)]
pub struct Evidence {
    /// Something outside the folder shows that there was state.
    pub state_is_expected: bool,
    /// The folder has the daemon's files. Releases up to 0.3.0 wrote them without a mark.
    pub state_is_present: bool,
}

/// Why a folder may be used.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FolderState {
    /// The folder has this owner's mark.
    Marked,
    /// The folder has state and no mark, as an earlier release left it.
    Unmarked,
    /// The folder has no state, and none is expected.
    FirstStart,
}

/// Why a folder must not be used.
#[derive(Debug)]
pub enum FolderError {
    /// The folder lacks the state that it has had.
    Missing {
        /// Path of the folder whose state is missing.
        path: PathBuf,
    },
    /// The folder has the mark of somebody else.
    Foreign {
        /// Path of the folder that has the foreign mark.
        path: PathBuf,
        /// The owner that the folder's mark names.
        owner: String,
    },
    /// Reading, writing or removing a file or folder failed.
    Io {
        /// Path of the file or folder for which the operation failed.
        path: PathBuf,
        /// The system's error.
        error: io::Error,
    },
}

impl MarkedFolder {
    /// Tells whether the folder may be used. It writes nothing.
    ///
    /// # Errors
    /// When the folder must not be used.
    pub fn inspect(&self, evidence: Evidence) -> Result<FolderState, FolderError> {
        let path = self.path.clone();
        match self.marked_owner()? {
            Some(owner) if owner == self.owner => Ok(FolderState::Marked),
            Some(owner) => Err(FolderError::Foreign { path, owner }),
            None if evidence.state_is_present => Ok(FolderState::Unmarked),
            None if evidence.state_is_expected => Err(FolderError::Missing { path }),
            None => Ok(FolderState::FirstStart),
        }
    }

    /// Inspects the folder, and marks it if it may be used. Returns what it was before.
    ///
    /// # Errors
    /// When the folder must not be used. Nothing is written then.
    pub fn open(&self, evidence: Evidence) -> Result<FolderState, FolderError> {
        let state = self.inspect(evidence)?;
        if state != FolderState::Marked {
            self.write_mark()?;
        }
        Ok(state)
    }

    /// Checks that a folder which was opened is still there.
    ///
    /// # Errors
    /// When it does not have this owner's mark.
    pub fn verify(&self) -> Result<(), FolderError> {
        self.inspect(Evidence { state_is_expected: true, state_is_present: false }).map(drop)
    }

    /// Marks the folder although its state is missing, since the operator says that it is lost for good.
    ///
    /// # Errors
    /// When the folder is somebody else's, or the disk refuses.
    pub fn accept_loss(&self) -> Result<FolderState, FolderError> {
        self.open(Evidence { state_is_expected: false, state_is_present: false })
    }

    /// Removes these entries of the folder with all that is in them, and then the mark. It follows no link. The
    /// folder itself is removed only if that leaves it empty.
    ///
    /// # Errors
    /// When the folder is somebody else's, a name is not that of a direct entry, or the disk refuses.
    pub fn remove(&self, names: &[impl AsRef<Path>]) -> Result<(), FolderError> {
        self.inspect(Evidence { state_is_expected: false, state_is_present: false })?;
        for name in names {
            let name = name.as_ref();
            let path = self.path.join(name);
            // A name such as `..` or an absolute path would delete files outside the folder.
            if name.file_name() != Some(name.as_os_str()) {
                return Err(FolderError::Io { path, error: io::ErrorKind::InvalidInput.into() });
            }
            remove_entry(path)?;
        }
        remove_entry(self.mark_path())?;
        // This fails for a mount point and for a folder with other files, which are both meant to stay.
        fs::remove_dir(&self.path).ok();
        Ok(())
    }

    fn mark_path(&self) -> PathBuf {
        self.path.join(format!(".ionosphere-{}", self.role))
    }

    fn marked_owner(&self) -> Result<Option<String>, FolderError> {
        let path = self.mark_path();
        match fs::read_to_string(&path) {
            Ok(mark) => Ok(mark.lines().next().map(str::to_owned)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(FolderError::Io { path, error }),
        }
    }

    fn write_mark(&self) -> Result<(), FolderError> {
        fs::create_dir_all(&self.path).map_err(|error| FolderError::Io { path: self.path.clone(), error })?;
        let path = self.mark_path();
        let mark = format!("{}\n", self.owner);
        crate::replace(&path, MARK_MODE, mark.as_bytes()).map_err(|error| FolderError::Io { path, error })
    }
}

fn remove_entry(path: PathBuf) -> Result<(), FolderError> {
    let removed = match fs::symlink_metadata(&path) {
        Ok(metadata) if metadata.is_dir() => fs::remove_dir_all(&path),
        Ok(_) => fs::remove_file(&path),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    };
    removed.map_err(|error| FolderError::Io { path, error })
}

impl fmt::Display for FolderError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Missing { path } => write!(
                formatter,
                "{} lacks the data that was kept there: mount its disk, correct the path, or restore a backup",
                path.display()
            ),
            Self::Foreign { path, owner } => write!(
                formatter,
                "{} has the data of somebody else ({owner}): mount the right disk, or choose another folder",
                path.display()
            ),
            Self::Io { path, error } => write!(
                formatter,
                "{} cannot be used: {error}; check its disk, its owner and its permissions",
                path.display()
            ),
        }
    }
}

impl std::error::Error for FolderError {}

#[cfg(test)]
mod tests;
