//! Free capacity: total minus the owner's reserve, open bids and leases; never below zero. It is computed from the
//! market state each time, so no capacity can leak.

pub mod cluster;
mod free;
mod platforms;

use std::collections::BTreeSet;
use std::fmt;

use iono_primitives::attributes::Compute;
use iono_primitives::{Attributes, GpuModel, LeaseId, Resources, StorageClass};
use iono_runtime::Machine;
use serde::Serialize;

use crate::config::{Cap, Public, Reserve};
pub use crate::gpu::Gpu;
use crate::order::LeaseSpec;
pub use free::FreeCapacity;

/// A GPU that is not offered because the engine cannot assign it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct WithheldGpu {
    /// The GPU.
    #[serde(flatten)]
    pub gpu: Gpu,
    /// Why the GPU is withheld, and what to do about it.
    pub why: String,
}

impl fmt::Display for WithheldGpu {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.gpu.model.as_str(), self.why)
    }
}

/// Capacity that is offered to the market.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct MachineOffer {
    /// CPU in millicores.
    pub cpu: u64,
    /// Memory in MiB.
    pub memory: u64,
    /// Disk in MiB.
    pub storage: u64,
    /// Class of the disk that leases use.
    pub storage_class: StorageClass,
    /// Compute tier by the measured score, the lowest one of a cluster; `None` if not measured.
    pub compute: Option<Compute>,
    /// GPUs that are offered.
    pub gpus: Vec<Gpu>,
    /// GPUs that the engine cannot assign.
    pub withheld: Vec<WithheldGpu>,
    /// The machines of a cluster; empty on Docker.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub machines: Vec<Machine>,
}

/// An order or lease that holds capacity.
#[derive(Debug, Clone, Copy)]
pub struct Claim<'a> {
    /// Number of the lease, which is also that of its order.
    pub lease: LeaseId,
    /// The ordered resources.
    pub spec: &'a LeaseSpec,
    /// Ids of the lease's GPUs; empty until the lease runs.
    pub devices: &'a [String],
}

impl MachineOffer {
    /// Limits the offer to the machine's capacity minus the reserve, and to at most the cap.
    #[must_use]
    pub fn limited(machine: MachineOffer, reserve: &Reserve, cap: &Cap) -> Self {
        let left = |has: u64, kept: u32, most: Option<u32>| {
            let left = has.saturating_sub(kept.into());
            most.map_or(left, |most| left.min(most.into()))
        };
        let gpus = left(machine.gpus.len() as u64, reserve.gpus.into(), cap.gpus.map(u32::from));
        Self {
            cpu: left(machine.cpu, reserve.cpu.0, cap.cpu.map(|cap| cap.0)),
            memory: left(machine.memory, reserve.memory.0, cap.memory.map(|cap| cap.0)),
            storage: left(machine.storage, reserve.storage.0, cap.storage.map(|cap| cap.0)),
            storage_class: machine.storage_class,
            compute: machine.compute,
            // The reserve keeps the first ones.
            gpus: machine.gpus.into_iter().rev().take(gpus as usize).rev().collect(),
            withheld: machine.withheld,
            machines: machine.machines,
        }
    }

    /// The attribute tiers of the registry's record (SP-5). The owner sets connectivity, compliance and optionally
    /// compute; the rest is detected. Of mixed GPUs the lowest tier counts, since an order for any model may get
    /// it.
    #[must_use]
    pub fn attributes(&self, owner: &Public) -> Attributes {
        Attributes {
            compute: Some(owner.compute.or(self.compute).unwrap_or(Compute::Basic)),
            storage: self.storage_class,
            gpu: self.gpus.iter().map(|gpu| gpu.model.offered_tier()).min().unwrap_or(0),
            connectivity: Some(owner.connectivity),
            compliance: owner.compliance.clone(),
        }
    }

    /// This offer with the registered compute tier, unless a tier was measured. A daemon runs no benchmark beside its
    /// leases.
    #[must_use]
    pub fn or_compute_of(self, registered: &Attributes) -> Self {
        Self { compute: self.compute.or(registered.compute), ..self }
    }

    /// Describes the withheld GPUs and the reasons; `None` when there are none.
    #[must_use]
    pub fn describe_withheld(&self) -> Option<String> {
        let words: BTreeSet<String> = self.withheld.iter().map(ToString::to_string).collect();
        let words: Vec<String> = words.into_iter().collect();
        (!words.is_empty()).then(|| format!("withheld: {}", words.join("; ")))
    }

    /// The resources for the registry, including those of light nodes.
    #[must_use]
    pub fn resources_with_light_nodes(&self, lent: Option<&Cap>) -> Resources {
        let own = self.resources();
        let Some(lent) = lent else { return own };
        Resources {
            cpu: own.cpu.saturating_add(lent.cpu.map_or(0, |cpu| cpu.0)),
            memory: own.memory.saturating_add(lent.memory.map_or(0, |memory| memory.0)),
            storage: own.storage.saturating_add(lent.storage.map_or(0, |storage| storage.0)),
            gpus: own.gpus.saturating_add(lent.gpus.unwrap_or(0)),
            ..own
        }
    }

    /// The resources for the registry. A mixed set of GPUs is registered without a model.
    #[must_use]
    pub fn resources(&self) -> Resources {
        let capped = |amount: u64| u32::try_from(amount).unwrap_or(u32::MAX);
        let models: BTreeSet<GpuModel> = self.gpus.iter().map(|gpu| gpu.model).collect();
        Resources {
            cpu: capped(self.cpu),
            memory: capped(self.memory),
            storage: capped(self.storage),
            gpus: u8::try_from(self.gpus.len()).unwrap_or(u8::MAX),
            storage_class: self.storage_class,
            gpu_model: if models.len() == 1 {
                models.into_iter().next().unwrap_or_default()
            } else {
                GpuModel::ANY
            },
            ..Resources::default()
        }
    }
}

#[cfg(test)]
mod tests;
