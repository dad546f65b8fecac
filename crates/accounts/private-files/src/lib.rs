//! Small files with secrets. Reads are bounded, writes are atomic, and only the owner can read the files.

use std::fs::File;
use std::io::Read as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use iono_error::{Error, ErrorContext, ErrorKind, Result};

/// Largest file that is read into memory; manifests, keystores and address books are far smaller.
pub const MAX_FILE: u64 = 4 << 20;

/// Creates a folder with mode 0700.
pub fn private_dir(path: &Path) -> Result<()> {
    if !path.is_dir() {
        std::fs::create_dir_all(path)
            .or_fail(ErrorKind::Setup, format_args!("cannot create {}", path.display()))?;
        let mode = std::fs::Permissions::from_mode(0o700);
        std::fs::set_permissions(path, mode)
            .or_fail(ErrorKind::Setup, format_args!("cannot protect {}", path.display()))?;
    }
    Ok(())
}

/// Replaces a file by one with mode 0600. After a crash it has either the old or the new content.
pub fn write_private(path: &Path, bytes: &[u8]) -> Result<()> {
    // A bare name is in the current folder, whose permissions must not be changed.
    if let Some(folder) = path.parent().filter(|parent| !parent.as_os_str().is_empty()) {
        private_dir(folder)?;
    }
    iono_files::replace(path, 0o600, bytes)
        .or_fail(ErrorKind::Setup, format_args!("cannot write {}", path.display()))
}

/// Reads a file up to [`MAX_FILE`]. The bytes are counted while reading, because a pipe or device has no size.
pub fn read_bytes(path: &Path, kind: ErrorKind) -> Result<Vec<u8>> {
    let doing = || format!("cannot read {}", path.display());
    let mut bytes = Vec::new();
    let file = File::open(path).or_fail(kind, doing())?;
    file.take(MAX_FILE + 1).read_to_end(&mut bytes).or_fail(kind, doing())?;
    if bytes.len() as u64 > MAX_FILE {
        let why = format!("{} has more than the {MAX_FILE} bytes that are read", path.display());
        return Err(Error::new(kind, why));
    }
    Ok(bytes)
}

/// Reads a text file up to [`MAX_FILE`].
pub fn read_text(path: &Path, kind: ErrorKind) -> Result<String> {
    let text = String::from_utf8(read_bytes(path, kind)?);
    text.map_err(|_| Error::new(kind, format!("{} is no UTF-8 text", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn private_files_are_private() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("deep/secret");
        write_private(&path, b"hush\n").unwrap();
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(std::fs::metadata(path.parent().unwrap()).unwrap().permissions().mode() & 0o777, 0o700);
        write_private(&path, b"again\n").unwrap();
        assert_eq!(read_text(&path, ErrorKind::Setup).unwrap(), "again\n");
        assert_eq!(
            std::fs::read_dir(path.parent().unwrap()).unwrap().count(),
            1,
            "no temporary file is left"
        );
    }

    #[test]
    fn a_file_can_be_replaced_at_the_same_time() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("state");
        std::thread::scope(|scope| {
            for _ in 0..8 {
                scope.spawn(|| (0..5).for_each(|_| write_private(&path, b"whole").unwrap()));
            }
        });
        assert_eq!(read_text(&path, ErrorKind::Setup).unwrap(), "whole");
        assert_eq!(std::fs::read_dir(&dir).unwrap().count(), 1);
    }

    #[test]
    fn endless_and_binary_files_are_refused() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("binary");
        std::fs::write(&path, b"a\xff").unwrap();
        assert!(read_text(&path, ErrorKind::Setup).unwrap_err().message.contains("is no UTF-8 text"));
        assert!(
            read_text(Path::new("/dev/zero"), ErrorKind::Setup).unwrap_err().message.contains("more than")
        );
    }
}
