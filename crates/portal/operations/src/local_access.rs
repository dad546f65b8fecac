//! What requests can reach on this machine.

use std::path::{Component, Path, PathBuf};

use iono_client::{Error, ErrorContext as _, ErrorKind, Result};

/// What requests can reach on this machine.
#[derive(Debug, Clone)]
pub enum LocalAccess {
    /// No file. Requests bring their files with them.
    Nothing,
    /// No file, but the key's vaults, with their buckets and snapshots.
    Vaults,
    /// The files below one folder. [`LocalAccess::below`] makes it.
    Folder {
        /// The folder, without links.
        root: PathBuf,
        /// The folder with the tenant's keys, which stays out of reach also if it is below `root`.
        home: PathBuf,
    },
    /// All that a command of `iono` can: any file, the variables of this process, and Docker's images.
    Everything,
}

impl LocalAccess {
    /// Access to the files below `folder`, but for those in `home`.
    pub fn below(folder: &Path, home: &Path) -> Result<Self> {
        let failure = format!("cannot use the folder {}", folder.display());
        folder.read_dir().or_fail(ErrorKind::Usage, &failure)?;
        let root = folder.canonicalize().or_fail(ErrorKind::Usage, &failure)?;
        Ok(Self::Folder { root, home: without_links(home)? })
    }

    /// The absolute path without links, if requests may read and write there. It need not exist. A relative path starts
    /// at `directory`, or else at the shared folder.
    pub(crate) fn resolve(&self, directory: Option<&Path>, path: &Path) -> Result<PathBuf> {
        let path = directory.map_or_else(|| path.to_owned(), |directory| directory.join(path));
        let (root, home) = match self {
            Self::Everything => return without_links(&path),
            Self::Folder { root, home } => (root, home),
            Self::Nothing => {
                let why =
                    format!("{} is a path of this machine, and the server shares no folder", path.display());
                return Err(Error::new(ErrorKind::Usage, why).hint("start it with --folder"));
            }
            Self::Vaults => {
                let why = format!("{} is a path of this machine, which no request may use", path.display());
                return Err(Error::new(ErrorKind::Usage, why).hint("upload the file, or use a bucket"));
            }
        };
        let outside = || {
            let why = format!("{} is not below the shared folder {}", path.display(), root.display());
            Error::new(ErrorKind::Usage, why)
        };
        // The cause of a failure would tell which files exist elsewhere.
        let resolved = without_links(&root.join(&path)).map_err(|_| outside())?;
        if !resolved.starts_with(root) {
            return Err(outside());
        }
        if resolved.starts_with(home) || home.starts_with(&resolved) {
            let why = format!("{} has files of IONO_HOME, where the keys are", path.display());
            return Err(Error::new(ErrorKind::Usage, why).hint("name the files or a folder beside it"));
        }
        Ok(resolved)
    }

    pub(crate) fn is_everything(&self) -> bool {
        matches!(self, Self::Everything)
    }

    pub(crate) fn has_vaults(&self) -> bool {
        matches!(self, Self::Vaults | Self::Everything)
    }

    /// Refuses a field of a request that uses a vault, unless requests may.
    pub(crate) fn require_vaults(&self, field: &str) -> Result<()> {
        if self.has_vaults() { Ok(()) } else { self.require_everything(field) }
    }

    /// Refuses a field of a request whose use cannot be kept within a limit and a folder.
    pub(crate) fn require_everything(&self, field: &str) -> Result<()> {
        if self.is_everything() {
            return Ok(());
        }
        let why = format!("this server does not allow `{field}`, which reaches beyond a limit and a folder");
        Err(Error::new(ErrorKind::Usage, why)
            .hint("only a server that a program starts with --attached does"))
    }
}

/// Resolves the links in the part of a path that exists. A link that leads nowhere fails, since a write would follow it.
fn without_links(path: &Path) -> Result<PathBuf> {
    let failure = format!("cannot find {}", path.display());
    let path = std::path::absolute(path).or_fail(ErrorKind::Usage, &failure)?;
    let existing = path.ancestors().find(|ancestor| ancestor.symlink_metadata().is_ok()).unwrap_or(&path);
    let mut resolved = existing.canonicalize().or_fail(ErrorKind::Usage, &failure)?;
    for part in path.components().skip(existing.components().count()) {
        let Component::Normal(name) = part else {
            return Err(Error::new(
                ErrorKind::Usage,
                format!("{failure}: `..` follows a folder that is missing"),
            ));
        };
        resolved.push(name);
    }
    Ok(resolved)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn only_paths_below_the_folder_and_beside_the_keys_are_allowed() {
        let machine = tempfile::tempdir().unwrap();
        let root = machine.path().canonicalize().unwrap().join("shared");
        for folder in ["data", "config/iono", "../shared-not"] {
            std::fs::create_dir_all(root.join(folder)).unwrap();
        }
        symlink("../shared-not", root.join("link")).unwrap();
        symlink("../missing", root.join("dangling")).unwrap();
        symlink("data", root.join("inner")).unwrap();
        let access = LocalAccess::below(&root, &root.join("config/iono")).unwrap();
        let resolve = |path: &str| access.resolve(None, Path::new(path)).ok();

        for (path, resolved) in [("data", "data"), ("./data/new/x", "data/new/x"), ("inner/x", "data/x")] {
            assert_eq!(resolve(path), Some(root.join(resolved)));
        }
        let outside =
            ["..", "../shared-not", "/", "link", "link/new", "dangling", "dangling/x", "new/../../x"];
        let with_keys = [".", "config", "config/iono", "config/iono/keys/new"];
        for path in outside.into_iter().chain(with_keys) {
            assert_eq!(resolve(path), None, "{path}");
        }
        assert_eq!(access.resolve(Some(Path::new("data")), Path::new("x")).ok(), Some(root.join("data/x")));
        assert!(access.resolve(Some(machine.path()), Path::new("x")).is_err());
    }

    #[test]
    fn access_to_vaults_reaches_no_file() {
        assert!(LocalAccess::Vaults.require_vaults("snapshot").is_ok());
        assert!(LocalAccess::Vaults.resolve(None, Path::new("data")).is_err());
        assert!(LocalAccess::Vaults.require_everything("file").is_err());
    }

    #[test]
    fn without_a_folder_no_path_is_allowed() {
        let refusal = LocalAccess::Nothing.resolve(None, Path::new("data")).unwrap_err();
        assert_eq!(refusal.hint.as_deref(), Some("start it with --folder"));
    }
}
