//! A graphics card of the host, as capacity and prices know it.

use iono_primitives::GpuModel;
use iono_primitives::platform::GpuDriver;
use serde::Serialize;

/// A GPU of the host.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct Gpu {
    /// Device id for the engine.
    pub id: String,
    /// The card's model.
    pub model: GpuModel,
    /// `nvidia` or `amd`.
    pub vendor: String,
    /// The machine that has the card, in a cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// The name that releases up to 0.3.0 gave the card. Price lines, the registry's record and leases may still have
    /// it.
    #[serde(skip)]
    pub former_model: Option<GpuModel>,
    /// What an image can require of the card's driver.
    pub driver: GpuDriver,
}

impl Gpu {
    /// Whether the card serves the model `wanted`, or did so under its former name.
    #[must_use]
    pub fn serves_or_served(&self, wanted: &GpuModel) -> bool {
        self.model.serves(wanted) || self.former_model.is_some_and(|former| former.satisfies(wanted))
    }

    /// The card as Slark operators know it. They compare its name with the record, so a card keeps its former name
    /// for them until its owner renews the record.
    #[must_use]
    pub fn as_registered(&self, registered: GpuModel) -> Self {
        let model = self.former_model.filter(|former| *former == registered).unwrap_or(self.model);
        Self { model, ..self.clone() }
    }
}
