//! Where a job's inputs and outputs are, here and in the container.

use std::path::{Component, Path, PathBuf};

use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use serde::{Deserialize, Serialize};

/// The command's working directory.
pub(crate) const WORK_FOLDER: &str = "/job/work";

/// A path on this machine, and its place in the job's working directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobPath {
    /// Absolute.
    pub local: PathBuf,
    /// Absolute, in the container.
    pub remote: String,
}

impl JobPath {
    /// A path below the current folder keeps its place there; any other only its name.
    pub fn new(path: &Path) -> Result<Self> {
        let refused = |why: &str| Error::new(ErrorKind::Usage, format!("{} {why}", path.display()));
        let local = path.canonicalize().or_else(|_| std::path::absolute(path));
        let local = local.or_fail(ErrorKind::Usage, format_args!("cannot find `{}`", path.display()))?;
        let parts = path.components().filter(|part| *part != Component::CurDir);
        let relative: PathBuf = if parts.clone().all(|part| matches!(part, Component::Normal(_))) {
            parts.collect()
        } else {
            path.file_name().or(local.file_name()).ok_or_else(|| refused("has no name"))?.into()
        };
        let relative = relative.to_str().filter(|_| local.to_str().is_some());
        let relative = relative.ok_or_else(|| refused("is not named in UTF-8"))?;
        Ok(Self::at(local, relative))
    }

    /// An absolute path, at a place that is relative to the working directory.
    pub fn at(local: PathBuf, relative: &str) -> Self {
        Self { local, remote: format!("{WORK_FOLDER}/{relative}").trim_end_matches('/').to_owned() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_below_the_current_folder_keep_their_place() {
        for (path, remote) in [(".", ""), ("./a/b ü/", "/a/b ü"), ("../x/y", "/y"), ("/x/y.txt", "/y.txt")]
        {
            assert_eq!(JobPath::new(Path::new(path)).unwrap().remote, format!("/job/work{remote}"));
        }
        assert!(JobPath::new(Path::new("/")).unwrap_err().message.contains("has no name"));
    }
}
