//! What a machine remembers against a rollback. It is beside the cache, which `recover` deletes.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use iono_client::{ErrorContext as _, ErrorKind, Result};
use iono_vault::{Head, decode, encode};
use serde::{Deserialize, Serialize};

pub(crate) struct History(PathBuf);

#[derive(Default, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Seen {
    /// A commit that the journal has to have.
    pub(crate) head: Head,
    /// Providers that were asked for their journal after they had left.
    pub(crate) former: BTreeSet<u32>,
}

impl History {
    pub(crate) fn beside(cache: &Path) -> Self {
        Self(cache.with_extension("seen"))
    }

    pub(crate) fn read(&self) -> Seen {
        std::fs::read(&self.0).ok().and_then(|bytes| decode(&bytes).ok()).unwrap_or_default()
    }

    pub(crate) fn write(&self, seen: &Seen) -> Result<()> {
        let write = || {
            let mut file = tempfile::NamedTempFile::new_in(self.0.parent().unwrap_or(Path::new(".")))?;
            file.write_all(&encode(seen))?;
            file.as_file().sync_all()?;
            std::io::Result::Ok(file.persist(&self.0).map(drop)?)
        };
        write().or_fail(ErrorKind::Setup, format_args!("cannot write {}", self.0.display()))
    }
}
