//! The price table: dollars an hour for each resource, multiplied by the allocation. All rounding is up, so that a
//! price is never below the table (SP-27).

use std::collections::BTreeMap;

use alloy::primitives::U256;
use iono_bindings::FizzOffer;
use iono_primitives::{GpuModel, StorageClass};
use serde::{Deserialize, Serialize};

use super::NoPrice;
use crate::gpu::Gpu;
use crate::values::Dollars;

/// Dollars an hour for each resource, before the market's fees.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PriceTable {
    /// Dollars an hour for one CPU core.
    pub cpu: Dollars,
    /// Dollars an hour for one GiB of memory.
    pub memory: Dollars,
    /// Dollars an hour for one exposed port.
    #[serde(default)]
    pub endpoint: Dollars,
    /// Minimum price of a lease, in dollars an hour.
    #[serde(default)]
    pub minimum: Dollars,
    /// Dollars an hour for one GiB of disk, by class (`hdd`, `ssd`, `nvme`).
    #[serde(default)]
    pub storage: BTreeMap<StorageClass, Dollars>,
    /// Dollars an hour for one GPU, by model (`h100`, `rtx4090`, …). A model without a price is not offered.
    #[serde(default)]
    pub gpu: BTreeMap<GpuModel, Dollars>,
}

/// Prices that the owner of a light node announced on the chain, in dollars an hour (SP-32).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnnouncedPrices {
    cpu: Dollars,
    memory: Dollars,
    storage: Dollars,
    gpu: Dollars,
}

impl From<&FizzOffer> for AnnouncedPrices {
    fn from(offer: &FizzOffer) -> Self {
        // The chain counts in 1e-8 dollars.
        let dollars = |price: u64| Dollars(U256::from(price) * U256::from(10_u64.pow(10)));
        Self {
            cpu: dollars(offer.core),
            memory: dollars(offer.gibMemory),
            storage: dollars(offer.gibStorage),
            gpu: dollars(offer.gpu),
        }
    }
}

/// The resources that a lease really gets. Disk classes and GPU models may be better than the requested ones.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
#[serde(into = "AllocationDocument")]
pub struct Allocation {
    /// CPU in millicores.
    pub cpu: u64,
    /// Memory in MiB.
    pub memory: u64,
    /// Disk in MiB by class.
    pub storage: BTreeMap<StorageClass, u64>,
    /// GPUs by model.
    pub gpus: BTreeMap<GpuModel, u64>,
    /// For each model in `gpus`, the [name that earlier releases gave it](Gpu::former_model). An owner's prices may
    /// still use that name.
    pub former_gpu_models: BTreeMap<GpuModel, GpuModel>,
    /// Exposed ports.
    pub endpoints: u64,
}

/// An allocation as a pricing script reads it.
#[derive(Serialize)]
struct AllocationDocument {
    cpu: u64,
    memory: u64,
    storage: BTreeMap<StorageClass, u64>,
    /// The GPUs by their former names, which existing scripts look for. A script that did not find its card here could
    /// leave it out of the price. `gpu_models` has the present names.
    gpus: BTreeMap<GpuModel, u64>,
    gpu_models: BTreeMap<GpuModel, u64>,
    endpoints: u64,
}

impl From<Allocation> for AllocationDocument {
    fn from(allocation: Allocation) -> Self {
        let Allocation { cpu, memory, storage, gpus: gpu_models, former_gpu_models, endpoints } = allocation;
        let former_name = |model: &GpuModel| *former_gpu_models.get(model).unwrap_or(model);
        let gpus = gpu_models.iter().map(|(model, count)| (former_name(model), *count)).collect();
        Self { cpu, memory, storage, gpus, gpu_models, endpoints }
    }
}

impl PriceTable {
    /// This table with every price at least as high as the announced one.
    #[must_use]
    pub fn raised_to(&self, announced: &AnnouncedPrices) -> Self {
        let mut raised = self.clone();
        raised.cpu = raised.cpu.max(announced.cpu);
        raised.memory = raised.memory.max(announced.memory);
        raised.storage.values_mut().for_each(|price| *price = (*price).max(announced.storage));
        raised.gpu.values_mut().for_each(|price| *price = (*price).max(announced.gpu));
        raised
    }

    /// The price of `allocation` in dollars an hour, rounded up and at least the minimum.
    ///
    /// # Errors
    /// [`NoPrice`] names the missing price.
    pub fn hourly(&self, allocation: &Allocation) -> Result<Dollars, NoPrice> {
        // Price × amount ÷ unit, rounded up for each resource.
        let part = |price: Dollars, amount: u64, step: u64| {
            (price.0 * U256::from(amount)).div_ceil(U256::from(step))
        };
        let mut total = part(self.cpu, allocation.cpu, 1_000)
            + part(self.memory, allocation.memory, 1_024)
            + part(self.endpoint, allocation.endpoints, 1);
        for (class, amount) in &allocation.storage {
            if *amount > 0 {
                total += part(self.storage_price(*class)?, *amount, 1_024);
            }
        }
        for (model, count) in &allocation.gpus {
            if *count > 0 {
                let price = self.gpu_price(model, allocation.former_gpu_models.get(model));
                let price = price.ok_or_else(|| NoPrice::Gpu(model.as_str().to_owned()))?;
                total += part(price, *count, 1);
            }
        }
        Ok(Dollars(total).max(self.minimum))
    }

    /// Whether the owner set a price for a card.
    #[must_use]
    pub fn has_gpu(&self, card: &Gpu) -> bool {
        self.gpu_price(&card.model, card.former_model.as_ref()).is_some()
    }

    /// The most specific price: `a100` is used for `a100-sxm-80gi` unless that has its own price. Without a line for
    /// the model, that for its [former name](Gpu::former_model) holds.
    pub(crate) fn gpu_price(&self, model: &GpuModel, former: Option<&GpuModel>) -> Option<Dollars> {
        let line = model.price_line(self.gpu.keys()).or_else(|| former?.price_line(self.gpu.keys()))?;
        self.gpu.get(line).copied()
    }

    /// Price of one GiB of a disk class. For an unknown class the highest price is used.
    fn storage_price(&self, class: StorageClass) -> Result<Dollars, NoPrice> {
        match class {
            StorageClass::Any => self.storage.values().max().copied(),
            known => self.storage.get(&known).copied(),
        }
        .ok_or(NoPrice::Storage(class))
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn dollars(text: &str) -> Dollars {
        Dollars::parse(text).unwrap()
    }

    fn table() -> PriceTable {
        PriceTable {
            cpu: dollars("0.01"),
            memory: dollars("0.002"),
            endpoint: dollars("0.0001"),
            minimum: dollars("0.0005"),
            storage: [(StorageClass::Hdd, dollars("0.0001")), (StorageClass::Nvme, dollars("0.0004"))].into(),
            gpu: [("h100".parse().unwrap(), dollars("1.99"))].into(),
        }
    }

    fn allocation() -> Allocation {
        Allocation {
            cpu: 1_500,
            former_gpu_models: BTreeMap::new(),
            memory: 2_048,
            storage: [(StorageClass::Nvme, 10_240)].into(),
            gpus: [("h100".parse().unwrap(), 2)].into(),
            endpoints: 3,
        }
    }

    #[test]
    fn the_price_is_the_sum_of_the_tables_lines() {
        // 1.5 × 0.01 + 2 × 0.002 + 10 × 0.0004 + 2 × 1.99 + 3 × 0.0001
        assert_eq!(table().hourly(&allocation()).unwrap(), dollars("4.0033"));
        assert_eq!(table().hourly(&Allocation::default()).unwrap(), dollars("0.0005"));
    }

    #[test]
    fn announced_prices_only_raise_the_table() {
        let offer =
            FizzOffer { capacity: U256::ZERO, core: 2_000_000, gibMemory: 1, gibStorage: 30_000, gpu: 0 };
        let raised = table().raised_to(&AnnouncedPrices::from(&offer));
        assert_eq!((raised.cpu, raised.memory), (dollars("0.02"), dollars("0.002")));
        assert_eq!(raised.storage[&StorageClass::Hdd], dollars("0.0003"));
        assert_eq!(raised.storage[&StorageClass::Nvme], dollars("0.0004"));
        assert_eq!((raised.gpu, raised.minimum), (table().gpu, table().minimum));
    }

    #[test]
    fn a_missing_price_is_named() {
        let mut other = allocation();
        other.gpus = [("a100".parse().unwrap(), 1)].into();
        assert_eq!(
            table().hourly(&other).unwrap_err().to_string(),
            "no price for GPU model a100; add it to [prices.gpu]"
        );
        let mut table = table();
        table.gpu.insert("a100".parse().unwrap(), dollars("1"));
        table.gpu.insert("a100-80gi".parse().unwrap(), dollars("2"));
        let of = |model: &str| {
            let gpus = [(model.parse().unwrap(), 1)].into();
            table.hourly(&Allocation { gpus, ..Allocation::default() }).unwrap()
        };
        assert_eq!(of("a100-sxm-40gi"), dollars("1"));
        assert_eq!(of("a100-sxm-80gi"), dollars("2"));
        let table = self::table();
        other.gpus.clear();
        other.storage = [(StorageClass::Ssd, 1)].into();
        assert_eq!(table.hourly(&other), Err(NoPrice::Storage(StorageClass::Ssd)));
        other.storage = [(StorageClass::Any, 1_024)].into();
        other.cpu = 0;
        other.memory = 0;
        other.endpoints = 0;
        assert_eq!(table.hourly(&other).unwrap(), dollars("0.0005"));
    }

    proptest! {
        #[test]
        fn more_never_costs_less(cpu in 0u64..1_000_000, memory in 0u64..10_000_000, more_cpu in 0u64..1_000_000, more_memory in 0u64..1_000_000) {
            let small = Allocation { cpu, memory, ..Allocation::default() };
            let large = Allocation { cpu: cpu + more_cpu, memory: memory + more_memory, ..Allocation::default() };
            prop_assert!(table().hourly(&small).unwrap() <= table().hourly(&large).unwrap());
        }
    }
}
