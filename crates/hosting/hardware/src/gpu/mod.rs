//! GPUs: one trait, an implementation per vendor, and the market's names for models.

pub(crate) mod amd;
pub(crate) mod missing_driver;
pub(crate) mod model;
pub(crate) mod nvidia;
mod pci;

use iono_primitives::GpuModel;
use iono_primitives::platform::GpuDriver;
use serde::{Deserialize, Serialize};

/// A GPU that workloads can get.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gpu {
    /// `nvidia` or `amd`.
    pub vendor: String,
    /// The market's name, with interface and memory: `a100-sxm-80gi`.
    pub model: GpuModel,
    /// The name that the vendor gives the card.
    pub name: String,
    /// The id in the vendor's tools: NVIDIA's UUID, AMD's PCI address.
    pub id: String,
    /// MiB of the card's memory; 0 if it shares the machine's.
    pub memory: u64,
    /// What an image can require of its driver.
    #[serde(default)]
    pub driver: GpuDriver,
    /// Why containers cannot compute on the card, and what to do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unusable: Option<String>,
}

impl Gpu {
    /// The name that releases up to 0.3.0 gave this card, which older prices, records and leases still have. See
    /// [`model::former_model_of`].
    #[must_use]
    pub fn former_model(&self) -> GpuModel {
        model::former_model_of(&self.name, self.memory)
    }
}

/// Finds GPUs.
pub trait GpuSource {
    /// All GPUs that can be read; problems with single devices are logged.
    fn gpus(&self) -> Vec<Gpu>;
}
