//! An ext4 file system of limited size in a file, mounted by loop device.
//!
//! The file is the volume's image, `<name>.img`, which is mounted at `<name>`. The container gets only the subdirectory
//! `data`. That does not exist while the volume is unmounted, so the engine then refuses to start the container.

use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};

use iono_hardware::{SystemRoot, is_mount_point};
use iono_runtime::{RuntimeError, disk_error};
use nix::fcntl::{FallocateFlags, fallocate};
use nix::sys::stat::{major, minor};
use tokio::process::Command;

use crate::folders::entries;
use crate::image_files::Access;

const MIB: u64 = 1 << 20;
const BLOCK_BYTES: u64 = 4_096;
/// Smallest ext4 file system in MiB.
const MIN_VOLUME_MIB: u32 = 2;

/// Whether this process may mount file systems.
pub(crate) fn can_mount() -> bool {
    nix::unistd::geteuid().is_root()
}

/// When a volume's disk space is allocated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Allocation {
    /// The space is allocated in advance, so that the promised size is available.
    Preallocated,
    /// The space is allocated when data is written, and freed when files are deleted.
    Sparse,
}

/// The file with the file system that belongs at a mount point.
pub(super) fn image_of(mount: &Path) -> PathBuf {
    mount.with_extension("img")
}

/// Creates, grows and mounts one volume; returns the directory for the container, which does not exist at first.
pub(super) async fn prepare_volume(
    dir: &Path,
    name: &str,
    size_mib: u32,
    allocation: Allocation,
) -> Result<PathBuf, RuntimeError> {
    let mount = dir.join(name);
    let image = image_of(&mount);
    let size = u64::from(size_mib.max(MIN_VOLUME_MIB)) * MIB;
    fs::create_dir_all(&mount).map_err(|error| disk_error("create", &mount, &error))?;
    match fs::metadata(&image).map(|meta| meta.len()) {
        Err(error) if error.kind() == ErrorKind::NotFound => format_volume(&image, size, allocation).await?,
        Err(error) => return Err(disk_error("read", &image, &error)),
        Ok(now) if now < size => grow_volume(&image, &mount, size, allocation).await?,
        // Volumes never shrink, so that no data is lost.
        Ok(_) => {}
    }
    let options = match allocation {
        Allocation::Preallocated => "loop,nosuid,nodev",
        Allocation::Sparse => "loop,nosuid,nodev,discard",
    };
    if is_mounted_from_its_image(&mount)? {
        return Ok(mount.join("data"));
    }
    unmount(&mount).await?;
    // If the data folder was copied while the volume was mounted, the bare mount point has a copy of `data`. Move it
    // aside, or after a reboot the engine would start the container on that copy instead of on the volume.
    fs::rename(mount.join("data"), mount.join("copied")).ok();
    if let Err(error) = run("mount", &["-o", options], &[&image, &mount]).await
        // `mount` survives when this process is killed, and may have finished meanwhile.
        && !is_mounted(&mount)?
    {
        return Err(error);
    }
    Ok(mount.join("data"))
}

/// Mounts a volume as it is, and returns the directory of its files; `None` if it was never used.
pub(super) async fn mount_existing(dir: &Path, name: &str) -> Result<Option<PathBuf>, RuntimeError> {
    if !image_of(&dir.join(name)).exists() {
        return Ok(None);
    }
    Ok(Some(prepare_volume(dir, name, 0, Allocation::Preallocated).await?).filter(|data| data.exists()))
}

/// The name of the container's directory until it is complete.
pub(super) fn unfinished_data_dir(data: &Path) -> PathBuf {
    data.with_extension("new")
}

/// Creates the container's directory in an empty volume, atomically with its owner and mode.
pub(super) fn create_data_dir(data: &Path, access: Access) -> Result<(), RuntimeError> {
    let temporary = unfinished_data_dir(data);
    let make = || {
        match fs::create_dir(&temporary) {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(error),
            _ => {}
        }
        chown(&temporary, Some(access.owner.uid), Some(access.owner.gid))?;
        fs::set_permissions(&temporary, fs::Permissions::from_mode(access.mode))?;
        fs::rename(&temporary, data)
    };
    make().map_err(|error| disk_error("create", data, &error))
}

/// Formats a temporary file and renames it: a crash leaves no incomplete file system.
async fn format_volume(image: &Path, size: u64, allocation: Allocation) -> Result<(), RuntimeError> {
    let temporary = image.with_extension("new");
    allocate(&temporary, size, allocation).inspect_err(|_| drop(fs::remove_file(&temporary)))?;
    let options = ["-q", "-F", "-m", "0", "-E", "lazy_itable_init=1,lazy_journal_init=1,nodiscard"];
    if let Err(error) = run("mkfs.ext4", &options, &[&temporary]).await {
        drop(fs::remove_file(&temporary));
        return Err(error);
    }
    // The volume is recorded next. After a power failure, a record without its file would count as a loss.
    fs::rename(&temporary, image)
        .and_then(|()| image.parent().map_or(Ok(()), iono_files::sync_folder))
        .map_err(|error| disk_error("rename", &temporary, &error))
}

/// Grows a volume while it is unused: a service with a writable volume is stopped before its next version starts.
async fn grow_volume(
    image: &Path,
    mount: &Path,
    size: u64,
    allocation: Allocation,
) -> Result<(), RuntimeError> {
    unmount(mount).await?;
    // The file's length tells whether the volume has grown, so it gets its last block only after the other steps.
    allocate(image, size - BLOCK_BYTES, allocation)?;
    run("e2fsck", &["-p", "-f"], &[image]).await?;
    run("resize2fs", &[], &[image]).await?;
    allocate(image, size, allocation)
}

fn allocate(path: &Path, size: u64, allocation: Allocation) -> Result<(), RuntimeError> {
    let problem = |error: std::io::Error| disk_error("allocate", path, &error);
    // Other users of this machine must not read the tenant's data in it.
    let mut options = fs::OpenOptions::new();
    let file = options.create(true).truncate(false).write(true).mode(0o600).open(path).map_err(problem)?;
    if allocation == Allocation::Sparse {
        return file.set_len(size).map_err(problem);
    }
    let length = i64::try_from(size).map_err(|_| problem(ErrorKind::FileTooLarge.into()))?;
    let length_before = file.metadata().map_err(problem)?.len();
    match fallocate(&file, FallocateFlags::empty(), 0, length) {
        Ok(()) => Ok(()),
        // Without preallocation the size is still limited, but the space is not guaranteed.
        Err(nix::errno::Errno::EOPNOTSUPP) => file.set_len(size).map_err(problem),
        Err(error) => {
            // This frees what was allocated in part. A volume that cannot grow keeps its data.
            drop(file.set_len(length_before));
            Err(problem(error.into()))
        }
    }
}

/// Unmounts and removes the volumes in `dir` whose name is `wanted`.
pub(super) async fn remove_volumes_where(
    dir: &Path,
    wanted: impl Fn(&str) -> bool,
) -> Result<(), RuntimeError> {
    for path in entries(dir)? {
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        let volume = name.strip_suffix(".img").or_else(|| name.strip_suffix(".new")).unwrap_or(name);
        if !wanted(volume) {
            continue;
        }
        if path.is_dir() {
            unmount(&path).await?;
            fs::remove_dir_all(&path).map_err(|error| disk_error("remove", &path, &error))?;
        } else {
            // Its mount has to be removed first; the entries are not sorted.
            unmount(&dir.join(volume)).await?;
            fs::remove_file(&path).map_err(|error| disk_error("remove", &path, &error))?;
        }
    }
    Ok(())
}

/// Unmounts everything that is mounted at a path.
pub(crate) async fn unmount(path: &Path) -> Result<(), RuntimeError> {
    while is_mounted(path)? {
        // Another mount namespace may hold the file system, and `umount` then writes nothing to its image, from which
        // backups are made. A file system that cannot be written has to be unmounted all the same.
        if let Err(error) = run("sync", &["-f"], &[path]).await {
            tracing::warn!(path = %path.display(), %error, "a volume's last writes may be missing");
        }
        run("umount", &[], &[path]).await?;
    }
    Ok(())
}

/// Whether a volume is mounted, and not from a file that was replaced since, as by a restore.
pub(super) fn is_mounted_from_its_image(mount: &Path) -> Result<bool, RuntimeError> {
    Ok(is_mounted(mount)? && has_other_image(mount) != Some(true))
}

/// Whether the file system at `mount` comes from another file than its present image; `None` when the kernel does not
/// tell.
fn has_other_image(mount: &Path) -> Option<bool> {
    let device = fs::metadata(mount).ok()?.dev();
    let description = format!("/sys/dev/block/{}:{}/loop/backing_file", major(device), minor(device));
    let backing = fs::read_to_string(description).ok()?;
    let backing = backing.trim_end();
    if backing.ends_with(" (deleted)") {
        return Some(true);
    }
    let mounted = fs::metadata(backing).ok()?;
    let present = fs::metadata(image_of(mount)).ok()?;
    Some(mounted.dev() != present.dev() || mounted.ino() != present.ino())
}

fn is_mounted(path: &Path) -> Result<bool, RuntimeError> {
    // The kernel lists real paths, and a moved folder is often reached by a link.
    let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    is_mount_point(&SystemRoot::system(), &path).map_err(|error| RuntimeError::Engine(error.to_string()))
}

async fn run(program: &str, options: &[&str], paths: &[&Path]) -> Result<(), RuntimeError> {
    let output = Command::new(program).args(options).args(paths).output().await;
    let output = output.map_err(|error| RuntimeError::Engine(format!("cannot run {program}: {error}")))?;
    if output.status.success() {
        return Ok(());
    }
    // `e2fsck` reports on standard output.
    let report = if output.stderr.is_empty() { &output.stdout } else { &output.stderr };
    let text = String::from_utf8_lossy(report).trim().to_owned();
    if text.contains("No space left") {
        return Err(RuntimeError::NoSpace(format!("{program}: {text}")));
    }
    Err(RuntimeError::Engine(format!("{program} failed: {text}")))
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use iono_runtime::UserIds;

    use super::*;

    #[tokio::test]
    async fn holds_its_size_survives_and_grows_but_never_shrinks() {
        assert!(can_mount(), "volumes are mounted: this test runs as root");
        let dir = tempfile::tempdir().unwrap();
        let data = prepare_volume(dir.path(), "db", 8, Allocation::Preallocated).await.unwrap();
        assert!(!data.exists());
        assert_eq!(fs::metadata(dir.path().join("db.img")).unwrap().mode() & 0o777, 0o600);
        create_data_dir(&data, Access { owner: UserIds { uid: 999, gid: 7 }, mode: 0o750 }).unwrap();
        let meta = fs::metadata(&data).unwrap();
        assert_eq!((meta.uid(), meta.gid(), meta.mode() & 0o7777), (999, 7, 0o750));
        fs::write(data.join("kept"), "x").unwrap();
        let full = fs::write(data.join("filler"), vec![1; 16 << 20]);
        assert_eq!(full.unwrap_err().kind(), ErrorKind::StorageFull);
        run("umount", &[], &[&dir.path().join("db")]).await.unwrap();
        assert!(!data.exists());
        assert_eq!(prepare_volume(dir.path(), "db", 32, Allocation::Preallocated).await.unwrap(), data);
        assert_eq!(fs::read_to_string(data.join("kept")).unwrap(), "x");
        fs::write(data.join("filler"), vec![1; 16 << 20]).unwrap();
        assert_eq!(prepare_volume(dir.path(), "db", 8, Allocation::Preallocated).await.unwrap(), data);
        assert_eq!(fs::metadata(data.join("filler")).unwrap().len(), 16 << 20);
        remove_volumes_where(dir.path(), |name| name == "db").await.unwrap();
        assert!(entries(dir.path()).unwrap().is_empty());
    }

    #[tokio::test]
    async fn a_growth_that_has_failed_is_finished_by_the_next_attempt() {
        let dir = tempfile::tempdir().unwrap();
        let mount = dir.path().join("db");
        prepare_volume(dir.path(), "db", 8, Allocation::Preallocated).await.unwrap();
        unmount(&mount).await.unwrap();
        // `e2fsck` corrects this count, and reports that as a failure.
        run("debugfs", &["-w", "-R", "set_inode_field / links_count 9"], &[&image_of(&mount)]).await.unwrap();
        assert!(prepare_volume(dir.path(), "db", 32, Allocation::Preallocated).await.is_err());
        prepare_volume(dir.path(), "db", 32, Allocation::Preallocated).await.unwrap();
        let written = fs::write(mount.join("filler"), vec![1; 16 << 20]);
        unmount(&mount).await.unwrap();
        written.unwrap();
    }

    #[tokio::test]
    async fn the_image_has_the_last_write_although_another_mount_stays() {
        let dir = tempfile::tempdir().unwrap();
        prepare_volume(dir.path(), "db", 8, Allocation::Preallocated).await.unwrap();
        let mount = dir.path().join("db");
        let other = dir.path().join("other");
        fs::create_dir(&other).unwrap();
        run("mount", &["--bind"], &[&mount, &other]).await.unwrap();
        fs::write(mount.join("file"), "the last write").unwrap();
        unmount(&mount).await.unwrap();
        let image = fs::read(dir.path().join("db.img")).unwrap();
        unmount(&other).await.unwrap();
        assert!(String::from_utf8_lossy(&image).contains("the last write"));
    }

    #[test]
    fn a_volume_that_cannot_grow_keeps_its_data() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("db.img");
        fs::write(&path, "precious").unwrap();
        assert!(allocate(&path, 1 << 50, Allocation::Preallocated).is_err());
        assert_eq!(fs::read_to_string(&path).unwrap(), "precious");
    }

    #[tokio::test]
    async fn says_when_the_disk_is_full() {
        let dir = tempfile::tempdir().unwrap();
        let result = format_volume(&dir.path().join("big.img"), 1 << 50, Allocation::Preallocated).await;
        assert_matches!(result, Err(RuntimeError::NoSpace(_)));
        assert!(entries(dir.path()).unwrap().is_empty());
    }
}
