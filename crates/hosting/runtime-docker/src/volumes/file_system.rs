//! An ext4 file system of limited size in a file, mounted by loop device.

use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};

use iono_hardware::{SystemRoot, is_mount_point};
use iono_runtime::{RuntimeError, disk_error};
use nix::fcntl::{FallocateFlags, fallocate};
use tokio::process::Command;

use crate::folders::entries;
use crate::image_files::Access;

const MIB: u64 = 1 << 20;
/// Smallest ext4 file system in MiB.
const MIN_VOLUME_MIB: u32 = 2;

/// Whether this process may mount file systems.
pub(crate) fn can_mount() -> bool {
    nix::unistd::geteuid().is_root()
}

/// When a volume's disk space is allocated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Allocation {
    /// In advance: the promised size is available.
    Preallocated,
    /// When data is written; it is freed when files are deleted.
    Sparse,
}

/// Creates, grows and mounts one volume; returns the directory for the container, which does not exist at first.
pub(super) async fn prepare_volume(
    dir: &Path,
    name: &str,
    size_mib: u32,
    allocation: Allocation,
) -> Result<PathBuf, RuntimeError> {
    let (image, mount) = (dir.join(format!("{name}.img")), dir.join(name));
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
    if !is_mounted(&mount)?
        && let Err(error) = run("mount", &["-o", options], &[&image, &mount]).await
        // `mount` survives when this process is killed, and may have finished meanwhile.
        && !is_mounted(&mount)?
    {
        return Err(error);
    }
    Ok(mount.join("data"))
}

/// Mounts a volume as it is, and returns the directory of its files; `None` if it was never used.
pub(super) async fn mount_existing(dir: &Path, name: &str) -> Result<Option<PathBuf>, RuntimeError> {
    if !dir.join(format!("{name}.img")).exists() {
        return Ok(None);
    }
    Ok(Some(prepare_volume(dir, name, 0, Allocation::Preallocated).await?).filter(|data| data.exists()))
}

/// Creates the container's directory in an empty volume, atomically with its owner and mode.
pub(super) fn create_data_dir(data: &Path, access: Access) -> Result<(), RuntimeError> {
    let temporary = data.with_extension("new");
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
    allocate(&temporary, size, allocation)?;
    let options = ["-q", "-F", "-m", "0", "-E", "lazy_itable_init=1,lazy_journal_init=1,nodiscard"];
    if let Err(error) = run("mkfs.ext4", &options, &[&temporary]).await {
        drop(fs::remove_file(&temporary));
        return Err(error);
    }
    fs::rename(&temporary, image).map_err(|error| disk_error("rename", &temporary, &error))
}

/// Grows a volume while it is unused: a service with a writable volume is stopped before its next version starts.
async fn grow_volume(
    image: &Path,
    mount: &Path,
    size: u64,
    allocation: Allocation,
) -> Result<(), RuntimeError> {
    unmount(mount).await?;
    allocate(image, size, allocation)?;
    run("e2fsck", &["-p", "-f"], &[image]).await?;
    run("resize2fs", &[], &[image]).await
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
    match fallocate(&file, FallocateFlags::empty(), 0, length) {
        Ok(()) => Ok(()),
        // Without preallocation the size is still limited, but the space is not guaranteed.
        Err(nix::errno::Errno::EOPNOTSUPP) => file.set_len(size).map_err(problem),
        Err(error) => {
            drop(fs::remove_file(path));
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
async fn unmount(path: &Path) -> Result<(), RuntimeError> {
    while is_mounted(path)? {
        run("umount", &[], &[path]).await?;
    }
    Ok(())
}

fn is_mounted(path: &Path) -> Result<bool, RuntimeError> {
    is_mount_point(&SystemRoot::system(), path).map_err(|error| RuntimeError::Engine(error.to_string()))
}

async fn run(program: &str, options: &[&str], paths: &[&Path]) -> Result<(), RuntimeError> {
    let output = Command::new(program).args(options).args(paths).output().await;
    let output = output.map_err(|error| RuntimeError::Engine(format!("cannot run {program}: {error}")))?;
    if output.status.success() {
        return Ok(());
    }
    let text = String::from_utf8_lossy(&output.stderr).trim().to_owned();
    if text.contains("No space left") {
        return Err(RuntimeError::NoSpace(format!("{program}: {text}")));
    }
    Err(RuntimeError::Engine(format!("{program} failed: {text}")))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt;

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

    #[test]
    fn says_when_the_disk_is_full() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("big");
        let result = allocate(&path, 1 << 50, Allocation::Preallocated);
        assert!(matches!(result, Err(RuntimeError::NoSpace(_))), "{result:?}");
        assert!(!path.exists());
    }
}
