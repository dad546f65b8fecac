//! The machines that an engine runs workloads on, if it uses others than this one.

use std::collections::BTreeMap;
use std::path::PathBuf;

use iono_hardware::Report;
use iono_primitives::platform::GpuDriver;
use iono_primitives::{GpuModel, LeaseId, StorageClass};
use serde::{Deserialize, Serialize};

/// Resources of a machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct MachineResources {
    /// CPU in millicores.
    pub cpu: u64,
    /// Memory in MiB.
    pub memory: u64,
    /// MiB of disk.
    pub storage: u64,
    /// Number of GPUs.
    pub gpus: u64,
}

impl MachineResources {
    /// Adds other resources.
    pub fn add(&mut self, other: MachineResources) {
        self.cpu += other.cpu;
        self.memory += other.memory;
        self.storage += other.storage;
        self.gpus += other.gpus;
    }

    /// These resources minus others; never below zero.
    #[must_use]
    pub fn without(self, other: MachineResources) -> MachineResources {
        MachineResources {
            cpu: self.cpu.saturating_sub(other.cpu),
            memory: self.memory.saturating_sub(other.memory),
            storage: self.storage.saturating_sub(other.storage),
            gpus: self.gpus.saturating_sub(other.gpus),
        }
    }
}

/// A disk of the machine that runs the engine. Amounts are in MiB.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Disk {
    /// A folder on it.
    pub path: PathBuf,
    /// Free space.
    pub free: u64,
    /// Space for leases in total: what they use and what is free, minus the reserve for images.
    pub room: u64,
}

/// One machine that runs workloads.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Machine {
    /// The machine's name.
    pub name: String,
    /// Everything that workloads may use there.
    pub all: MachineResources,
    /// Used by others: the engine's own parts and its other tenants.
    pub others: MachineResources,
    /// Used by leases of this owner.
    pub leases: BTreeMap<LeaseId, MachineResources>,
    /// The market's name of its GPUs, if it has some and all are alike; otherwise any model.
    pub gpu_model: GpuModel,
    /// The name that releases up to 0.3.0 gave its GPUs.
    #[serde(skip)]
    pub former_gpu_model: Option<GpuModel>,
    /// The driver of its GPUs.
    #[serde(default)]
    pub gpu_driver: GpuDriver,
    /// Its processor as images name it, such as `amd64`.
    #[serde(default)]
    pub architecture: Option<String>,
    /// Why its GPUs are not offered, if it has some that are not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gpus_withheld: Option<String>,
    /// Class of the disk that workloads write to, if known.
    pub storage_class: StorageClass,
    /// State of its agent.
    pub agent: AgentStatus,
}

/// State of the agent on a machine, which reports what the engine does not know.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AgentStatus {
    /// No agent is installed.
    #[default]
    Missing,
    /// The agent does not answer.
    #[serde(rename = "silent")]
    Unreachable {
        /// The error of the last request to the agent.
        why: String,
    },
    /// The agent answers, with this report.
    #[serde(rename = "known")]
    Answered(Box<AgentAnswer>),
}

/// An agent's report, and what was measured when it was fetched.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentAnswer {
    /// The report.
    pub report: Report,
    /// Milliseconds by which its clock is ahead of this machine's.
    pub skew: i64,
    /// Bandwidth to the machine, if it could be measured.
    pub network: Option<Bandwidth>,
}

/// Bandwidth between this machine and another, in Mbit/s.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bandwidth {
    /// Mbit/s from the node to this machine, which is the direction in which its leases send.
    pub from_node: u64,
    /// Mbit/s from this machine to the node.
    pub to_node: u64,
}

impl AgentStatus {
    /// The agent's answer, if there is one.
    #[must_use]
    pub fn answer(&self) -> Option<&AgentAnswer> {
        match self {
            Self::Answered(answer) => Some(answer),
            Self::Missing | Self::Unreachable { .. } => None,
        }
    }
}
