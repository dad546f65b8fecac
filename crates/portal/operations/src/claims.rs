//! The paths that jobs and copies are using.
//!
//! A path is checked once, but used for hours. A download into a folder above it could meanwhile put a link in its way,
//! which leads out of the shared folder. So nothing may write above a path that is in use.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use iono_client::{Error, ErrorKind, Result};
use parking_lot::Mutex;

/// The absolute paths of one job or copy.
#[derive(Debug, Clone, Default)]
pub(crate) struct Paths {
    pub(crate) read: Vec<PathBuf>,
    pub(crate) written: Vec<PathBuf>,
}

impl Paths {
    pub(crate) fn all(&self) -> impl Iterator<Item = &PathBuf> {
        self.read.iter().chain(&self.written)
    }

    /// One of its written folders that has a path of `other` below it.
    fn written_above<'a>(&'a self, other: &Self) -> Option<&'a Path> {
        let is_above = |folder: &Path| other.all().any(|path| path != folder && path.starts_with(folder));
        self.written.iter().map(PathBuf::as_path).find(|folder| is_above(folder))
    }
}

/// The paths that running jobs and copies use. Clones share their claims.
#[derive(Debug, Clone, Default)]
pub(crate) struct Claims(Arc<Mutex<BTreeMap<u64, Paths>>>);

/// A claim on paths, which are in use until this is dropped.
#[must_use]
pub(crate) struct Claim {
    claims: Claims,
    number: u64,
}

impl Claims {
    pub(crate) fn claim(&self, paths: Paths) -> Result<Claim> {
        let mut in_use = self.0.lock();
        for other in in_use.values() {
            if let Some(folder) = paths.written_above(other).or(other.written_above(&paths)) {
                let why = format!(
                    "one job or copy writes into {}, and another uses a path below it",
                    folder.display()
                );
                return Err(
                    Error::new(ErrorKind::Usage, why).hint("wait for the first, or take another folder")
                );
            }
        }
        let number = in_use.last_key_value().map_or(0, |(last, _)| last + 1);
        in_use.insert(number, paths);
        Ok(Claim { claims: self.clone(), number })
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        self.claims.0.lock().remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn paths(read: &str, written: &str) -> Paths {
        Paths { read: vec![read.into()], written: vec![written.into()] }
    }

    #[test]
    fn nothing_writes_above_a_path_in_use() {
        let claims = Claims::default();
        let job = claims.claim(paths("/shared/data/set", "/shared/out/first")).unwrap();
        for (read, written, is_allowed) in [
            ("/shared", "/shared/out/second", true),
            ("/shared", "/shared/out/first", true),
            ("/shared/x", "/shared/out", false),
            ("/shared/x", "/shared/data", false),
            ("/shared/out/first/link/x", "/shared/y", false),
        ] {
            assert_eq!(claims.claim(paths(read, written)).is_ok(), is_allowed, "{read} {written}");
        }
        drop(job);
        assert!(claims.claim(paths("/shared/x", "/shared/out")).is_ok());
    }
}
