//! Reaches one regular file of a volume from the host: to read it as a tar archive, or to write an upload into it. The
//! engine would pass the bytes through a second process, a pipe and a socket, which takes as long as the rest of a
//! copy. Folders and links are left to it.

use std::fs::{File, OpenOptions};
use std::io::{self, Read as _};
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Component, Path, PathBuf};

use bollard::models::MountPoint;
use bytes::Bytes;
use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use iono_runtime::{ByteStream, RuntimeError};
use nix::fcntl::{OFlag, open, openat};
use nix::sys::stat::Mode;
use tokio::task::spawn_blocking;

use crate::volumes::is_declared_by_image;

/// Bytes of the file that are read and sent at a time.
const PIECE_BYTES: u64 = 256 << 10;
/// A tar archive consists of blocks of this size, and ends with two blocks of zeros.
const BLOCK_BYTES: u64 = 512;

/// The archive of the file at `path` in a container; `None` unless it is a regular file in one of the mounts.
pub(crate) async fn archive(mounts: &[MountPoint], path: &str) -> Option<ByteStream> {
    // These ask for a folder, and `Path` drops them.
    if path.ends_with('/') || path.ends_with("/.") {
        return None;
    }
    let (mount, relative) = innermost_mount(mounts, path)?;
    let volume = PathBuf::from(mount.source.as_ref()?);
    let opened = spawn_blocking(move || {
        let file = open_beneath(&volume, &relative, File::options().read(true))?;
        let (header, size) = header(&file, Path::new(relative.file_name()?)).ok()?;
        Some((file, header, size))
    });
    let (file, header, size) = opened.await.ok()??;
    Some(tar_stream(file, header, size))
}

/// Opens the file at `path` in a container for writing; `None` unless it is a regular file in a mount that the container
/// may write. A volume that only the image declares is left out too, since no file system limits its size.
pub(crate) async fn open_to_write(mounts: &[MountPoint], path: &str) -> Option<File> {
    let (mount, relative) = innermost_mount(mounts, path)?;
    if mount.rw != Some(true) || is_declared_by_image(mount) {
        return None;
    }
    let volume = PathBuf::from(mount.source.as_ref()?);
    let opened = spawn_blocking(move || open_beneath(&volume, &relative, File::options().write(true)));
    opened.await.ok()?
}

/// The innermost mount that contains `path`, and the rest of the path below that mount.
fn innermost_mount<'a>(mounts: &'a [MountPoint], path: &str) -> Option<(&'a MountPoint, PathBuf)> {
    let containing = mounts.iter().filter_map(|mount| {
        let relative = Path::new(path).strip_prefix(mount.destination.as_ref()?).ok()?;
        Some((mount, relative.to_owned()))
    });
    containing.min_by_key(|(_, relative)| relative.as_os_str().len())
}

/// The archive of one file: its header, `size` bytes of its content, and the zeros at the end.
fn tar_stream(file: File, header: Bytes, size: u64) -> ByteStream {
    let padding_bytes = size.next_multiple_of(BLOCK_BYTES) - size;
    let end = vec![0; (padding_bytes + 2 * BLOCK_BYTES) as usize];
    let content = stream::try_unfold((file, size), async |(file, left)| {
        if left == 0 {
            return Ok(None);
        }
        let count = left.min(PIECE_BYTES);
        spawn_blocking(move || Ok(Some((read_piece(&file, count)?, (file, left - count))))).await?
    });
    let pieces = stream::iter([Ok(header)]).chain(content).chain(stream::iter([Ok(end.into())]));
    let pieces =
        pieces.map_err(|error: io::Error| RuntimeError::Refused(format!("cannot read the file: {error}")));

    // Nothing follows an error: the zeros of the end could complete the file.
    let mut has_failed = false;
    let until_error = pieces.take_while(move |piece| {
        let follows_error = has_failed;
        has_failed = piece.is_err();
        std::future::ready(!follows_error)
    });
    until_error.boxed()
}

/// Opens a regular file inside a volume. Follows no link and opens no device or pipe, whatever the tenant renames
/// meanwhile. `openat2` would do this in one call, but systemd's `RestrictSUIDSGID=` blocks it.
fn open_beneath(volume: &Path, relative: &Path, options: &mut OpenOptions) -> Option<File> {
    let flags = OFlag::O_PATH | OFlag::O_CLOEXEC;
    let step = |folder: OwnedFd, part| match part {
        Component::Normal(name) => openat(folder, name, flags | OFlag::O_NOFOLLOW, Mode::empty()).ok(),
        _ => None,
    };
    let root = open(volume, flags, Mode::empty()).ok()?;
    let found = File::from(relative.components().try_fold(root, step)?);
    if !found.metadata().ok()?.is_file() {
        return None;
    }
    // Without this flag, a process that holds a lock of the kind `F_SETLEASE` would make the thread wait for 45 seconds.
    options.custom_flags(OFlag::O_NONBLOCK.bits());
    // A descriptor with `O_PATH` can be neither read nor written. Its entry in `/proc` opens the very same file.
    options.open(format!("/proc/self/fd/{}", found.as_raw_fd())).ok()
}

/// What comes before the content, and the size that it states.
fn header(file: &File, name: &Path) -> io::Result<(Bytes, u64)> {
    let metadata = file.metadata()?;
    let mut header = tar::Header::new_gnu();
    header.set_metadata(&metadata);
    let mut builder = tar::Builder::new(Vec::new());
    builder.append_data(&mut header, name, io::empty())?;
    Ok((Bytes::copy_from_slice(builder.get_ref()), metadata.len()))
}

fn read_piece(file: &File, count: u64) -> io::Result<Bytes> {
    let mut piece = vec![0; count as usize];
    { file }.read_exact(&mut piece).map_err(|error| match error.kind() {
        io::ErrorKind::UnexpectedEof => io::Error::other("it became shorter during the copy"),
        _ => error,
    })?;
    Ok(piece.into())
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use std::os::unix::fs::{FileExt as _, symlink};
    use std::process::{Command, Stdio};

    use super::*;

    fn mount(source: &Path, destination: &str) -> MountPoint {
        std::fs::create_dir_all(source).unwrap();
        let source = Some(source.display().to_string());
        let destination = Some(destination.to_owned());
        MountPoint { source, destination, rw: Some(true), ..MountPoint::default() }
    }

    #[tokio::test]
    async fn a_file_comes_from_the_innermost_mount_with_its_name_and_content() {
        let dir = tempfile::tempdir().unwrap();
        let mounts = [mount(&dir.path().join("a"), "/data"), mount(&dir.path().join("a/b"), "/data/in")];
        let name = "ä ".repeat(60);
        for size in [0, 1, 512, (256 << 10) + 1] {
            let content: Vec<u8> = (0..size).map(|index| (index % 251) as u8).collect();
            std::fs::write(dir.path().join("a/b").join(&name), &content).unwrap();
            let pieces = archive(&mounts, &format!("/data/in/{name}")).await.unwrap();
            let bytes = pieces.try_collect::<Vec<_>>().await.unwrap().concat();
            assert_eq!(bytes.len() % 512, 0);
            let mut found = Vec::new();
            for entry in tar::Archive::new(bytes.as_slice()).entries().unwrap() {
                let mut entry = entry.unwrap();
                let mut read = Vec::new();
                entry.read_to_end(&mut read).unwrap();
                found.push((entry.path().unwrap().display().to_string(), read));
            }
            assert!(found == [(name.clone(), content)], "{size} bytes");
        }
    }

    #[tokio::test]
    async fn nothing_but_a_regular_file_inside_the_volume_is_opened() {
        let dir = tempfile::tempdir().unwrap();
        let volume = dir.path().join("volume");
        let outside = dir.path().join("outside");
        let mounts = [mount(&volume, "/data")];
        std::fs::write(&outside, "the host's").unwrap();
        std::fs::write(volume.join("file"), "the tenant's").unwrap();
        symlink(&outside, volume.join("link")).unwrap();
        symlink(dir.path(), volume.join("folder")).unwrap();
        nix::unistd::mkfifo(&volume.join("pipe"), Mode::S_IRWXU).unwrap();
        assert!(archive(&mounts, "/data/file").await.is_some());
        for name in ["link", "folder/outside", "../outside", "pipe", "", "file/", "file/.", "missing"] {
            assert!(archive(&mounts, &format!("/data/{name}")).await.is_none(), "{name}");
        }
        assert!(archive(&mounts, "/datafile").await.is_none());

        assert!(open_to_write(&mounts, "/data/file").await.is_some());
        for name in ["link", "folder/outside", "../outside", "pipe", "", "missing"] {
            assert!(open_to_write(&mounts, &format!("/data/{name}")).await.is_none(), "{name}");
        }
    }

    #[tokio::test]
    async fn a_file_is_written_in_place_and_only_where_the_container_may_write() {
        let dir = tempfile::tempdir().unwrap();
        let outer = mount(dir.path(), "/data");
        let read_only = MountPoint { rw: Some(false), ..mount(&dir.path().join("sealed"), "/data/sealed") };
        let in_memory = MountPoint { source: None, ..mount(&dir.path().join("ram"), "/data/ram") };
        let mounts = [outer, read_only, in_memory];
        for name in ["file", "sealed/file", "ram/file"] {
            std::fs::write(dir.path().join(name), "old text").unwrap();
        }

        let file = open_to_write(&mounts, "/data/file").await.unwrap();
        file.write_all_at(b"new", 0).unwrap();
        assert_eq!(std::fs::read_to_string(dir.path().join("file")).unwrap(), "new text");
        assert!(open_to_write(&mounts, "/data/sealed/file").await.is_none());
        assert!(open_to_write(&mounts, "/data/ram/file").await.is_none());
    }

    #[tokio::test]
    async fn a_file_whose_opening_the_container_delays_is_left_to_the_engine() {
        const HOLD_FILE: &str = "
import fcntl, signal, sys
signal.signal(signal.SIGIO, signal.SIG_IGN)
file = open(sys.argv[1], 'w')
fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
print(flush=True)
sys.stdin.read()";
        let dir = tempfile::tempdir().unwrap();
        let mounts = [mount(dir.path(), "/data")];
        let mut python = Command::new("python3");
        python.args(["-c", HOLD_FILE]).arg(dir.path().join("file"));
        let mut holder = python.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        holder.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();

        assert!(archive(&mounts, "/data/file").await.is_none());
        assert!(open_to_write(&mounts, "/data/file").await.is_none());
        holder.wait().unwrap();
        assert!(archive(&mounts, "/data/file").await.is_some());
    }

    #[tokio::test]
    async fn a_file_that_shrinks_ends_with_an_error() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("file"), [1; 600]).unwrap();
        let pieces = archive(&[mount(dir.path(), "/data")], "/data/file").await.unwrap();
        std::fs::write(dir.path().join("file"), [1; 599]).unwrap();
        let last = pieces.collect::<Vec<_>>().await.pop().unwrap();
        assert!(last.unwrap_err().to_string().contains("became shorter"));
    }
}
