//! What a machine remembers of a vault, so that it notices a rollback: holders that show an earlier state than it has
//! seen. The file is beside the cache's folder, so that it is still there when the cache is deleted.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use iono_client::{ErrorContext as _, ErrorKind, Result};
use iono_primitives::ProviderId;
use iono_vault::{Head, decode, encode};
use serde::{Deserialize, Serialize};

/// The file that has a vault's [`Seen`].
pub(crate) struct History {
    path: PathBuf,
}

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Seen {
    /// A commit that the journal has to have.
    pub(crate) head: Head,
    /// The former holders that have been asked for their journal since they left. Each is asked only once.
    pub(crate) former: BTreeSet<ProviderId>,
}

impl History {
    pub(crate) fn beside(cache: &Path) -> Self {
        Self { path: cache.with_extension("seen") }
    }

    /// A file that is missing or damaged counts as having seen nothing.
    pub(crate) fn read(&self) -> Seen {
        let Ok(bytes) = std::fs::read(&self.path) else { return Seen::default() };
        decode(&bytes).unwrap_or_default()
    }

    pub(crate) fn write(&self, seen: &Seen) -> Result<()> {
        // The folder may have been deleted while the vault is open.
        if let Some(folder) = self.path.parent() {
            iono_private_files::private_dir(folder)?;
        }
        iono_files::replace(&self.path, iono_files::OWNER_ONLY, &encode(seen))
            .or_fail(ErrorKind::Setup, format_args!("cannot write {}", self.path.display()))
    }
}
