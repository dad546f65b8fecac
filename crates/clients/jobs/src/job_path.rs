//! Where a job's inputs and outputs are, here and in the container.

use std::fmt;
use std::path::{Component, Path, PathBuf};

use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use serde::{Deserialize, Serialize};

/// The command's working directory.
pub(crate) const WORK_FOLDER: &str = "/job/work";
const BUCKET_SCHEME: &str = "iono://";

/// A path on this machine, and its place in the job's working directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobPath {
    /// The absolute path on this machine.
    pub local: PathBuf,
    /// The absolute path in the container.
    pub remote: String,
    /// Where it comes from or goes to. `local` is then in the job's folder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bucket: Option<BucketPath>,
}

/// An object of a vault, or all below a prefix.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BucketPath {
    /// The vault's name.
    pub vault: String,
    /// `BUCKET` or `BUCKET/KEY`.
    pub name: String,
}

impl fmt::Display for BucketPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{BUCKET_SCHEME}{}", self.name)
    }
}

impl JobPath {
    /// A path, or `iono://BUCKET/KEY` of this vault, whose place is the last part of its name.
    pub fn parse(text: &Path, vault: &str) -> Result<Self> {
        let Some(name) = text.to_str().and_then(|text| text.strip_prefix(BUCKET_SCHEME)) else {
            return Self::new(text);
        };
        let without_end = name.strip_suffix('/').unwrap_or(name);
        let last_part = without_end.rsplit('/').next().unwrap_or_default();
        if matches!(last_part, "" | "." | "..") {
            return Err(Error::new(ErrorKind::Usage, format!("{} has no name", text.display())));
        }
        let bucket = Some(BucketPath { vault: vault.to_owned(), name: name.to_owned() });
        // The local path is set when the job gets its folder.
        Ok(Self { bucket, ..Self::at(PathBuf::new(), last_part) })
    }

    /// A path below the current folder keeps its place there; any other only its name.
    pub fn new(path: &Path) -> Result<Self> {
        let local = path.canonicalize().or_else(|_| std::path::absolute(path));
        let local = local.or_fail(ErrorKind::Usage, format_args!("cannot find `{}`", path.display()))?;
        Self::resolved(path, local)
    }

    /// [`JobPath::new`] for a caller that has its own current folder, and has found the absolute path `local` there.
    pub fn resolved(path: &Path, local: PathBuf) -> Result<Self> {
        let refused = |why: &str| Error::new(ErrorKind::Usage, format!("{} {why}", path.display()));
        let parts = path.components().filter(|part| *part != Component::CurDir);
        let is_below_current_folder = parts.clone().all(|part| matches!(part, Component::Normal(_)));
        let relative: PathBuf = if is_below_current_folder {
            parts.collect()
        } else {
            path.file_name().or(local.file_name()).ok_or_else(|| refused("has no name"))?.into()
        };
        match relative.to_str() {
            Some(relative) if local.to_str().is_some() => Ok(Self::at(local, relative)),
            _ => Err(refused("is not named in UTF-8")),
        }
    }

    /// The copy in the job's folder and its place in a vault; `None` for a path of the tenant's own.
    pub(crate) fn in_bucket(&self) -> Option<(&Path, &BucketPath)> {
        let bucket = self.bucket.as_ref()?;
        Some((&self.local, bucket))
    }

    /// An absolute path, at a place that is relative to the working directory.
    pub fn at(local: PathBuf, relative: &str) -> Self {
        Self {
            local,
            remote: format!("{WORK_FOLDER}/{relative}").trim_end_matches('/').to_owned(),
            bucket: None,
        }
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

    #[test]
    fn objects_keep_the_last_part_of_their_name() {
        let remote = |text: &str| JobPath::parse(Path::new(text), "default").ok().map(|path| path.remote);
        for (text, place) in
            [("iono://data", "data"), ("iono://data/a/b ü/", "b ü"), ("iono://data/../x.csv", "x.csv")]
        {
            assert_eq!(remote(text), Some(format!("/job/work/{place}")));
        }
        assert_eq!(["iono://", "iono://data/..", "iono://data//"].map(remote), [None, None, None]);
    }
}
