//! Writes a downloaded file beside its destination, and renames it when it is complete. So a copy that breaks off leaves
//! the file that was there.

use std::fs::{File, Permissions};
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use alloy::primitives::{hex, keccak256};

/// Writes `size` bytes. A link at `path` is replaced, not followed. The file gets no special bits such as set-user-id,
/// and others cannot write to it.
pub(super) fn write(content: impl Read, size: u64, mode: u32, path: &Path) -> io::Result<()> {
    // A pipe or a device such as /dev/null stays what it is.
    if path.symlink_metadata().is_ok_and(|old| !old.is_file() && !old.is_symlink()) {
        return copy_all(content, size, &File::create(path)?);
    }
    let partial = partial_path(path);
    let file = open_locked(&partial)?;
    let written = || {
        file.set_len(0)?;
        copy_all(content, size, &file)?;
        file.set_permissions(Permissions::from_mode(mode & 0o755 | 0o600))?;
        if path.exists() {
            file.sync_data()?;
        }
        std::fs::rename(&partial, path)
    };
    written().inspect_err(|_| drop(std::fs::remove_file(&partial)))
}

/// The same for each copy to a path, so that the next one replaces what a killed one has left.
fn partial_path(path: &Path) -> PathBuf {
    let hash = keccak256(path.file_name().unwrap_or_default().as_bytes());
    path.with_file_name(format!(".iono-{}.part", hex::encode(&hash[..8])))
}

fn open_locked(partial: &Path) -> io::Result<File> {
    let mut options = File::options();
    let file =
        options.write(true).create(true).mode(0o600).custom_flags(nix::libc::O_NOFOLLOW).open(partial)?;
    // The other copy may also have renamed it since it was opened.
    let is_in_use = matches!(file.try_lock(), Err(std::fs::TryLockError::WouldBlock))
        || partial.symlink_metadata().ok().map(|now| now.ino()) != Some(file.metadata()?.ino());
    if is_in_use {
        return Err(io::Error::other("another copy is writing the same file"));
    }
    Ok(file)
}

fn copy_all(mut content: impl Read, size: u64, mut file: &File) -> io::Result<()> {
    match io::copy(&mut content, &mut file)? {
        copied if copied == size => Ok(()),
        copied => Err(io::Error::new(
            io::ErrorKind::UnexpectedEof,
            format!("a file ends after {copied} of {size} bytes"),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_old_file_stays_until_the_new_one_is_whole() {
        let dir = tempfile::tempdir().unwrap();
        let (path, new) = (dir.path().join("n".repeat(255)), [7; 1_000]);
        std::fs::write(&path, "old").unwrap();
        let files = || std::fs::read_dir(dir.path()).unwrap().count();
        for cut in (0..1_000).step_by(50) {
            assert!(write(&new[..cut], 1_000, 0o644, &path).is_err());
            assert_eq!((std::fs::read(&path).unwrap(), files()), (b"old".to_vec(), 1));
        }
        let other = open_locked(&partial_path(&path)).unwrap();
        other.set_len(5_000).unwrap();
        assert!(write(&new[..], 1_000, 0o644, &path).unwrap_err().to_string().contains("another copy"));
        // That copy is killed.
        other.unlock().unwrap();
        write(&new[..], 1_000, 0o644, &path).unwrap();
        assert_eq!((std::fs::read(&path).unwrap(), files()), (new.to_vec(), 1));
    }

    #[test]
    fn a_pipe_is_written_to_and_not_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("pipe");
        assert!(std::process::Command::new("mkfifo").arg(&path).status().unwrap().success());
        std::thread::scope(|scope| {
            scope.spawn(|| write(&b"text"[..], 4, 0o644, &path).unwrap());
            assert_eq!(std::fs::read_to_string(&path).unwrap(), "text");
        });
        assert!(!path.is_file());
    }
}
