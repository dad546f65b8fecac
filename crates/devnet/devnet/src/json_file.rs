//! The small JSON files in which the command and the supervisor keep what they know.

use std::path::Path;

use iono_error::{ErrorContext as _, ErrorKind, Result};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Reads a JSON file. Returns `None` if there is no such file.
pub(crate) fn read<T: DeserializeOwned>(path: &Path) -> Result<Option<T>> {
    if !path.exists() {
        return Ok(None);
    }
    let bytes = iono_private_files::read_bytes(path, ErrorKind::Setup)?;
    serde_json::from_slice(&bytes).or_hint(
        ErrorKind::Setup,
        format_args!("{} is damaged", path.display()),
        "`iono devnet --fresh` replaces this devnet by a new one",
    )
}

/// Writes a JSON file atomically. A reader sees either the old content or the new one. The folder must exist, so a
/// devnet that the user has deleted does not come back in parts.
pub(crate) fn write(path: &Path, value: &impl Serialize) -> Result<()> {
    let cannot_write = format!("cannot write {}", path.display());
    let bytes = serde_json::to_vec_pretty(value).or_fail(ErrorKind::Failed, &cannot_write)?;
    iono_files::replace(path, iono_files::OWNER_ONLY, &bytes).or_fail(ErrorKind::Setup, &cannot_write)
}
