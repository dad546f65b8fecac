//! The report of a node's agent (ST-1, ST-2): hardware, benchmark and current state of its machine.
//!
//! The agent is the program `node-agent`, which serves this report about the machine that it runs on.

use std::path::Path;

use iono_primitives::attributes::Compute;
use serde::{Deserialize, Serialize};

use crate::{Condition, GpuWithoutDriver, Hardware, HardwareError, SystemRoot};

/// The port at which agents serve their reports.
pub const AGENT_PORT: u16 = 9_105;

/// Everything that an agent knows of its machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The agent's version.
    pub version: String,
    /// The agent's clock, in milliseconds since 1970.
    pub clock: u64,
    /// Hardware and benchmark of the machine.
    #[serde(flatten)]
    pub machine: MachineInfo,
    /// The machine's current load, free memory, temperature and fans.
    pub condition: Condition,
    /// Whether the configured addresses can be reached from the agent's machine.
    pub reach: Vec<AddressCheck>,
    /// Containers get the volumes that their images declare (`VOLUME`) without a size limit.
    #[serde(default)]
    pub unlimited_image_volumes: bool,
}

/// Hardware and benchmark of a machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MachineInfo {
    /// The hardware.
    #[serde(flatten)]
    pub hardware: Hardware,
    /// GPUs that cannot be used.
    #[serde(rename = "undriven")]
    pub gpus_without_driver: Vec<GpuWithoutDriver>,
    /// The benchmark's results.
    pub measured: Benchmark,
}

impl MachineInfo {
    /// Examines this machine, whose workloads are stored at `storage`.
    ///
    /// # Errors
    /// As [`Hardware::discover`].
    pub fn read(storage: &Path, measured: Benchmark) -> Result<Self, HardwareError> {
        let hardware = Hardware::discover(storage)?;
        Ok(Self {
            hardware,
            gpus_without_driver: GpuWithoutDriver::read_all(&SystemRoot::system()),
            measured,
        })
    }

    /// The tier of its processors (SP-5).
    #[must_use]
    pub fn compute(&self) -> Compute {
        Compute::of(self.measured.compute, self.hardware.cpu.threads)
    }
}

/// Results of a benchmark.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Benchmark {
    /// Points of [`crate::compute_score`].
    pub compute: u32,
    /// Write speed of the workloads' disk in MiB/s; `None` when it could not be measured.
    pub write: Option<u64>,
}

impl Benchmark {
    /// Measures this machine, and the disk of `storage`, for some seconds; blocks.
    #[must_use]
    pub fn run(storage: &Path) -> Self {
        let write = crate::write_speed(storage);
        if let Err(error) = &write {
            tracing::warn!(%error, folder = %storage.display(), "the disk's speed cannot be measured");
        }
        Self { compute: crate::compute_score(), write: write.ok() }
    }

    /// The best values of two benchmarks: other programs on the machine can only lower a result.
    #[must_use]
    pub fn best(&self, other: &Self) -> Self {
        Self { compute: self.compute.max(other.compute), write: self.write.max(other.write) }
    }
}

/// Whether an address can be reached.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddressCheck {
    /// The address that was tried, as `host:port`.
    pub address: String,
    /// Why the address cannot be reached; `None` if it can.
    pub problem: Option<String>,
}
