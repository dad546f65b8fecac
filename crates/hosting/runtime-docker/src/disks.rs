//! The disks that leases are written to: that of their volumes, and the engine's with images and writable layers.
//! Both may be the same disk.

use std::path::Path;

use iono_runtime::{Disk, RuntimeError};

use crate::fetched_images::FetchedImages;
use crate::folders::device_and_free_bytes;
use crate::image_space::ImageSpace;
use crate::volumes::Volumes;

const MIB: u64 = 1 << 20;

/// Each disk with its free space and its room for leases: what they use and what is free, minus a reserve for images.
/// `data_dir` has the volumes; `layer_bytes` are in writable layers. See [`iono_runtime::Runtime::disks`].
pub(crate) async fn disks(
    data_dir: &Path,
    volumes: &Volumes,
    fetched: &FetchedImages,
    image_space: &ImageSpace,
    layer_bytes: u64,
) -> Result<Vec<Disk>, RuntimeError> {
    let layers = image_space.layers_dir().await?;
    let images = fetched.bytes().await?;
    // `first` and `second` are the device numbers of the engine's disk and of the volumes' disk.
    let ((first, free), (second, free_for_volumes)) =
        (device_and_free_bytes(&layers)?, device_and_free_bytes(data_dir)?);
    let reserved = images.max(image_space.max_bytes(free + images));
    let disk = |path: &Path, free: u64, has: u64, reserved: u64| Disk {
        path: path.to_owned(),
        free: free / MIB,
        room: (free + has).saturating_sub(reserved) / MIB,
    };
    let volumes = volumes.bytes()?;
    if first == second {
        return Ok(vec![disk(&layers, free, volumes + layer_bytes + images, reserved)]);
    }
    Ok(vec![
        disk(&layers, free, layer_bytes + images, reserved),
        disk(data_dir, free_for_volumes, volumes, 0),
    ])
}
