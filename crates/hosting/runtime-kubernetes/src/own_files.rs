//! What the runtime keeps in its folder, which may have other people's files too.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use iono_runtime::{RuntimeError, disk_error, remove_dir};

use crate::Names;

pub(crate) struct OwnFiles {
    /// The folder with the last lines of containers that have ended.
    pub(crate) logs: PathBuf,
    /// The file that says which cluster has the leases.
    pub(crate) cluster_identity: PathBuf,
}

impl OwnFiles {
    pub(crate) fn new(data_dir: &Path, names: &Names) -> Self {
        let own = |kind: &str| data_dir.join(kind).join(names.owner_id());
        Self { logs: own("logs"), cluster_identity: own("cluster") }
    }

    /// Removes the saved logs and the cluster's identity, and the folders up to the runtime's own if that leaves them
    /// empty.
    pub(crate) fn remove(&self) -> Result<(), RuntimeError> {
        remove_dir(&self.logs)?;
        if let Err(error) = fs::remove_file(&self.cluster_identity)
            && error.kind() != ErrorKind::NotFound
        {
            return Err(disk_error("remove", &self.cluster_identity, &error));
        }
        for removed in [&self.logs, &self.cluster_identity] {
            for folder in removed.ancestors().skip(1).take(2) {
                // This fails for a folder that has anything else.
                let _ = fs::remove_dir(folder);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use iono_primitives::ProviderId;
    use iono_runtime::Owner;

    use super::*;

    #[test]
    fn only_the_runtimes_own_files_are_removed() {
        let folder = tempfile::tempdir().unwrap();
        let owner = Owner { chain_id: 1, registry: [7; 20].into(), provider: ProviderId(3) };
        let files = OwnFiles::new(folder.path(), &Names::new(&owner));
        let foreign = folder.path().join("logs/notes");
        for file in [&files.logs.join("1"), &files.cluster_identity, &foreign] {
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, "").unwrap();
        }
        files.remove().unwrap();
        assert!(foreign.exists());
        assert!(!files.logs.exists() && !folder.path().join("cluster").exists());
    }
}
