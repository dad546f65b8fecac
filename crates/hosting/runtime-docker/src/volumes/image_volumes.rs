//! The volumes that an image declares (`VOLUME`) and its manifest does not name. The engine would create them on
//! its own disk without a limit. Here all those of a container share one file system of the size of its writable
//! layer, and their content counts towards its disk limit. The engine copies the image's files into them.

use std::collections::HashMap;
use std::fs;
use std::path::Path;

use bollard::models::{Mount, MountType, MountVolumeOptions, MountVolumeOptionsDriverConfig};
use iono_runtime::{RuntimeError, Service, disk_error};
use nix::sys::statvfs::statvfs;

use super::file_system::{Allocation, can_mount, prepare_volume};
use crate::images::Image;

/// Name of the file system for the volumes that an image declares. The manifest's volumes cannot have such a name.
pub(super) const NAME: &str = "+image";

/// Creates the volumes that a replica's image declares and returns their mounts. `dir` has the replica's volumes.
pub(super) async fn prepare(
    dir: &Path,
    service: &Service,
    image: &Image,
    spec: &str,
) -> Result<Vec<Mount>, RuntimeError> {
    let is_named = |path: &str| service.volumes.iter().any(|volume| is_same_path(&volume.path, path));
    let paths: Vec<&String> = image.volumes.iter().filter(|path| !is_named(path)).collect();
    if paths.is_empty() || !can_mount() {
        return Ok(Vec::new());
    }
    let data = prepare_volume(dir, &file_system_name(spec), service.limits.ephemeral_mib, Allocation::Sparse)
        .await?;
    let mount = |(number, path): (usize, &String)| {
        let folder = data.join(number.to_string());
        fs::create_dir_all(&folder).map_err(|error| disk_error("create", &folder, &error))?;
        Ok(mount(&folder, path))
    };
    paths.into_iter().enumerate().map(mount).collect()
}

/// Bytes that a container has written into the volumes that its image declares.
pub(super) fn written_bytes(dir: &Path, spec: &str) -> u64 {
    // The directory exists while the file system is mounted.
    let stat = statvfs(&dir.join(file_system_name(spec)).join("data"));
    stat.map_or(0, |stat| (stat.blocks() - stat.blocks_free()) * stat.fragment_size())
}

fn file_system_name(spec: &str) -> String {
    format!("{spec}~{NAME}")
}

pub(super) fn is_same_path(one: &str, other: &str) -> bool {
    Path::new(one).components().eq(Path::new(other).components())
}

/// An engine volume in this directory: unlike a bind mount, it is filled with the image's files.
pub(super) fn mount(folder: &Path, path: &str) -> Mount {
    let options = [("type", "none"), ("o", "bind"), ("device", &*folder.to_string_lossy())];
    let driver = MountVolumeOptionsDriverConfig {
        name: Some("local".to_owned()),
        options: Some(HashMap::from(options.map(|(key, value)| (key.to_owned(), value.to_owned())))),
    };
    Mount {
        typ: Some(MountType::VOLUME),
        target: Some(path.to_owned()),
        volume_options: Some(MountVolumeOptions { driver_config: Some(driver), ..Default::default() }),
        ..Default::default()
    }
}
