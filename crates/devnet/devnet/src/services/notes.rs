//! Small files in a daemon's folder. In them the supervisor leaves what `iono devnet` prints as the next steps.

use iono_error::{ErrorContext as _, ErrorKind, Result};

use crate::folder::Folder;

/// A small file with something that `iono devnet` prints as a next step.
pub(super) struct Note {
    /// The daemon in whose folder it lies.
    pub(super) daemon: &'static str,
    pub(super) file: &'static str,
}

impl Note {
    pub(super) fn write(&self, folder: &Folder, text: &str) -> Result<()> {
        let path = folder.daemon(self.daemon).join(self.file);
        let written = iono_files::replace(&path, iono_files::OWNER_ONLY, text.as_bytes());
        written.or_fail(ErrorKind::Setup, format_args!("cannot write {}", path.display()))
    }

    pub(super) fn read(&self, folder: &Folder) -> Result<String> {
        let path = folder.daemon(self.daemon).join(self.file);
        std::fs::read_to_string(&path).or_hint(
            ErrorKind::Setup,
            format_args!("cannot read {}", path.display()),
            "`iono devnet stop` and then `iono devnet` write it again",
        )
    }
}
