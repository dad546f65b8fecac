//! The root directory from which everything is read: `/`, or a copy of parts of it in tests.

use std::path::{Path, PathBuf};

/// Why the hardware could not be detected.
#[derive(Debug, thiserror::Error)]
pub enum HardwareError {
    /// A file or folder could not be read.
    #[error("cannot read {path}: {why}")]
    Read {
        /// Path of the file or folder.
        path: PathBuf,
        /// The operating system's error.
        why: std::io::Error,
    },
    /// A file has unexpected content.
    #[error("{path} is not understood: {what}")]
    Malformed {
        /// Path of the file or folder.
        path: PathBuf,
        /// What is missing or wrong.
        what: &'static str,
    },
}

/// A root directory with `proc` and `sys`.
#[derive(Debug, Clone)]
pub struct SystemRoot {
    root: PathBuf,
}

impl SystemRoot {
    /// The root directory of this machine.
    #[must_use]
    pub fn system() -> Self {
        Self::at(Path::new("/"))
    }

    /// Uses `root` in place of this machine's root directory.
    #[must_use]
    pub fn at(root: &Path) -> Self {
        Self { root: root.to_owned() }
    }

    /// A path below the root, given without its leading slash.
    pub(crate) fn path(&self, path: &str) -> PathBuf {
        self.root.join(path)
    }

    /// The text of a file that must exist.
    pub(crate) fn read(&self, path: &str) -> Result<String, HardwareError> {
        let path = self.path(path);
        std::fs::read_to_string(&path).map_err(|why| HardwareError::Read { path, why })
    }

    /// The trimmed text of a file that may be missing.
    pub(crate) fn optional(&self, path: &str) -> Option<String> {
        std::fs::read_to_string(self.path(path)).ok().map(|text| text.trim().to_owned())
    }

    /// The names in a directory, sorted; none when it does not exist.
    pub(crate) fn names(&self, path: &str) -> Vec<String> {
        let entries = std::fs::read_dir(self.path(path)).into_iter().flatten().flatten();
        let mut names: Vec<String> =
            entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
        names.sort();
        names
    }

    pub(crate) fn malformed(&self, path: &str, what: &'static str) -> HardwareError {
        HardwareError::Malformed { path: self.path(path), what }
    }
}
