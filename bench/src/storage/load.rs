//! What rclone copies in one run: a large object, or many small ones.

use std::path::Path;

use anyhow::Result;

use super::LARGE_OBJECT_BYTES;
use super::sample::Sample;

const SMALL_OBJECTS: u64 = 1_000;

pub(super) struct Load {
    /// A part of its figures' names.
    pub(super) name: &'static str,
    /// The size of an object, as the table shows it.
    pub(super) object_size: &'static str,
    /// What one run copies, in MiB or in objects.
    pub(super) amount: f64,
    pub(super) speed_unit: &'static str,
    pub(super) cpu_unit: &'static str,
    objects: u64,
    object_bytes: u64,
}

impl Load {
    pub(super) fn large(shrink: u64) -> Self {
        let object_bytes = LARGE_OBJECT_BYTES / shrink;
        Self {
            name: "large",
            object_size: "256 MiB",
            amount: object_bytes as f64 / f64::from(1 << 20),
            speed_unit: "MiB/s",
            cpu_unit: "ms/MiB",
            objects: 1,
            object_bytes,
        }
    }

    pub(super) fn small(shrink: u64) -> Self {
        let objects = SMALL_OBJECTS.div_ceil(shrink);
        Self {
            name: "small",
            object_size: "4 KiB",
            amount: objects as f64,
            speed_unit: "objects/s",
            cpu_unit: "ms/object",
            objects,
            object_bytes: 4 << 10,
        }
    }

    /// Writes new files for a round below `dir`.
    pub(super) fn sample(&self, dir: &Path, round: usize) -> Result<Sample> {
        Sample::create(dir, format!("{}-{round}", self.name), self.objects, self.object_bytes)
    }
}
