//! Detects a machine's hardware (SP-31): CPU and memory within their actual limits, disks with their class, the
//! space of a directory, GPUs.
//!
//! Hardware and current state are read from `/proc` and `/sys` below a root that tests replace, NVIDIA's GPUs from
//! its library, whose absence is no error. Speeds are measured.

mod cgroup;
mod condition;
mod cpu;
mod disk;
mod gpu;
mod measure;
mod memory;
mod mount;
mod report;
mod system_root;

use std::path::Path;

use serde::{Deserialize, Serialize};

pub use condition::Condition;
pub use cpu::Cpu;
pub use disk::{Disk, DiskSpace, existing_folder, total_and_free_bytes};
pub use gpu::amd::{AmdSysfs, DeviceFile};
pub use gpu::model::{former_model_of, model_of};
pub use gpu::{Gpu, GpuSource, missing_driver::GpuWithoutDriver, nvidia::Nvml};
pub use measure::{compute_score, write_speed};
pub use memory::Memory;
pub use mount::is_mount_point;
pub use report::{AGENT_PORT, AddressCheck, Benchmark, MachineInfo, Report};
pub use system_root::{HardwareError, SystemRoot};

/// The hardware of a machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hardware {
    /// Processors.
    pub cpu: Cpu,
    /// Main memory.
    pub memory: Memory,
    /// Physical and virtual disks; no loop, RAM or mapped devices.
    pub disks: Vec<Disk>,
    /// The file system that workloads are stored on.
    pub space: DiskSpace,
    /// GPUs.
    pub gpus: Vec<Gpu>,
}

impl Hardware {
    /// Detects the hardware of this machine. `data` is a directory on the file system that workloads will be
    /// stored on.
    ///
    /// # Errors
    /// [`HardwareError`] when `/proc` or `/sys` cannot be read. GPUs that cannot be read are logged and left out.
    pub fn discover(data: &Path) -> Result<Self, HardwareError> {
        let source = SystemRoot::system();
        let amd = AmdSysfs::new(&source);
        Self::discover_from(&source, data, &[&Nvml, &amd])
    }

    /// Detects hardware like [`Self::discover`], but below another root and from other sources of GPUs.
    ///
    /// # Errors
    /// As [`Hardware::discover`].
    pub fn discover_from(
        source: &SystemRoot,
        data: &Path,
        gpus: &[&dyn GpuSource],
    ) -> Result<Self, HardwareError> {
        Ok(Self {
            cpu: Cpu::read(source)?,
            memory: Memory::read(source)?,
            disks: Disk::read_all(source)?,
            space: DiskSpace::read(source, data)?,
            gpus: gpus.iter().flat_map(|gpus| gpus.gpus()).collect(),
        })
    }
}
