//! Files on this machine's disk.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use crate::RuntimeError;

/// Converts an I/O error of this machine's disk.
#[must_use]
pub fn disk_error(action: &str, path: &Path, error: &std::io::Error) -> RuntimeError {
    let text = format!("cannot {action} {}: {error}", path.display());
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded | ErrorKind::FileTooLarge => {
            RuntimeError::NoSpace(text)
        }
        _ => RuntimeError::Engine(text),
    }
}

/// Removes a directory with everything in it; it need not exist.
///
/// # Errors
/// [`RuntimeError::Engine`] when it cannot be removed.
pub fn remove_dir(dir: &Path) -> Result<(), RuntimeError> {
    match fs::remove_dir_all(dir) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(disk_error("remove", dir, &error)),
        _ => Ok(()),
    }
}
