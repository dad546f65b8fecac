//! Refuses to compile code whose compilation has killed the runner before, for example by using up its memory.
//! Otherwise a bad update would interrupt the current version again after each restart.
//!
//! Each attempt first creates an empty file, and removes all such files when it ends. So the files count the attempts
//! that the process did not survive.

use std::fs;
use std::path::PathBuf;

use anyhow::ensure;

/// Compiling is given up after the process has ended during it this many times. The first end may have had another
/// cause, such as a restart of the machine.
const MAX_UNFINISHED: usize = 2;

/// A compilation that is under way. Its file stays if the process ends first.
pub(crate) struct Attempt {
    folder: PathBuf,
}

impl Attempt {
    pub(crate) fn begin(folder: PathBuf) -> anyhow::Result<Self> {
        fs::create_dir_all(&folder)?;
        let unfinished = fs::read_dir(&folder)?.count();
        ensure!(
            unfinished < MAX_UNFINISHED,
            "the runner has ended {unfinished} times while it compiled this code, probably out of memory; raise `memory`"
        );
        fs::File::create(folder.join(unfinished.to_string()))?;
        Ok(Self { folder })
    }

    pub(crate) fn finish(self) -> anyhow::Result<()> {
        Ok(fs::remove_dir_all(self.folder)?)
    }
}
