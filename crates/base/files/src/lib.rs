//! Atomic replacement of small files: after a crash either the old or the new content is complete. Also finds the
//! libraries of programs.

mod program;

use std::ffi::OsString;
use std::fs::{File, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

pub use program::{opencl_libraries, shared_libraries};

/// Replaces `path` by a file with this content and mode. The folder must exist.
///
/// # Errors
/// When the disk refuses; the old file is unchanged then.
pub fn replace(path: &Path, mode: u32, content: &[u8]) -> io::Result<()> {
    replace_with(path, mode, |file| file.write_all(content))
}

/// Like [`replace`]; `write` writes the content, and can change the owner before the file gets its name.
///
/// # Errors
/// As [`replace`], and those of `write`.
pub fn replace_with(
    path: &Path,
    mode: u32,
    write: impl FnOnce(&mut File) -> io::Result<()>,
) -> io::Result<()> {
    let name = path.file_name().ok_or(io::ErrorKind::InvalidInput)?;
    let folder = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let permissions = Permissions::from_mode(mode);
    // A random name, since several processes may replace the same file. It is hidden, so that nobody who lists the folder
    // takes what a crash leaves for the file, and removed when something fails.
    let mut prefix = OsString::from(".");
    prefix.push(name);
    let mut temporary =
        tempfile::Builder::new().prefix(&prefix).permissions(permissions.clone()).tempfile_in(folder)?;
    // The process's umask may have removed bits.
    temporary.as_file().set_permissions(permissions)?;
    write(temporary.as_file_mut())?;
    temporary.as_file().sync_all()?;
    temporary.persist(path)?;
    // The new name is on the disk once the folder is.
    File::open(folder)?.sync_all()
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn content_and_mode_are_replaced_together() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("key.json");
        fs::write(&path, "old").unwrap();
        replace(&path, 0o600, b"new").unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"new");
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(fs::read_dir(&folder).unwrap().count(), 1);
    }

    #[test]
    fn the_temporary_file_is_hidden() {
        let folder = tempfile::tempdir().unwrap();
        let list = |_: &mut File| {
            let names = fs::read_dir(&folder)?.map(|entry| Ok(entry?.file_name()));
            let names = names.collect::<io::Result<Vec<_>>>()?;
            assert!(matches!(&names[..], [name] if name.to_str().unwrap().starts_with(".12")), "{names:?}");
            Ok(())
        };
        replace_with(&folder.path().join("12"), 0o600, list).unwrap();
    }

    #[test]
    fn a_failed_write_changes_nothing() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("state");
        replace(&path, 0o644, b"old").unwrap();
        let full = |file: &mut File| file.write_all(b"ne").and(Err(io::ErrorKind::StorageFull.into()));
        assert_eq!(replace_with(&path, 0o644, full).unwrap_err().kind(), io::ErrorKind::StorageFull);
        assert_eq!(fs::read(&path).unwrap(), b"old");
        assert_eq!(fs::read_dir(&folder).unwrap().count(), 1);
    }
}
