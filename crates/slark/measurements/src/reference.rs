//! The *reference* of a GPU model is its usual speed, with which a provider's measured speed is compared. It is the
//! median over the owners of the providers that have this model.

use std::collections::BTreeMap;

use alloy_primitives::Address;
use iono_primitives::GpuModel;
use iono_puzzle_gpu::Speed;

use crate::tally::median;
use crate::{GpuEntry, GpuOutcome};

/// Eras whose measurements count.
pub const REFERENCE_ERAS: u64 = 7;
/// Owners that a model needs for a reference.
pub const REFERENCE_OWNERS: usize = 5;

/// The references of all models, by version of the puzzle.
#[derive(Debug, Clone, Default)]
pub struct References(BTreeMap<(GpuModel, u8), Speed>);

impl References {
    /// Computes the references from the entries of the last [`REFERENCE_ERAS`], each with its provider's owner. An
    /// owner counts once for a model, with its own median. Providers with mixed models do not count.
    pub fn new<'a>(entries: impl IntoIterator<Item = (Address, &'a GpuEntry)>) -> Self {
        let mut models: BTreeMap<(GpuModel, u8), BTreeMap<Address, Vec<Speed>>> = BTreeMap::new();
        for (owner, entry) in entries {
            if entry.outcome == GpuOutcome::Measured && entry.model != GpuModel::ANY {
                models
                    .entry((entry.model, entry.version))
                    .or_default()
                    .entry(owner)
                    .or_default()
                    .push(entry.speed);
            }
        }
        let known = models.into_iter().filter(|(_, owners)| owners.len() >= REFERENCE_OWNERS);
        let references = known.filter_map(|(model, owners)| {
            let owners: Vec<Speed> = owners.values().filter_map(|speeds| median_speed(speeds)).collect();
            Some((model, median_speed(&owners)?))
        });
        Self(references.collect())
    }

    /// Speeds of products and of walks in percent of a model's reference; `None` when it has none.
    #[must_use]
    pub fn percent(&self, model: GpuModel, version: u8, speed: Speed) -> Option<[u32; 2]> {
        let reference = self.0.get(&(model, version))?;
        let percent = |own: u64, usual: u64| {
            let rounded = (u128::from(own) * 100 + u128::from(usual / 2)).checked_div(usual.into())?;
            Some(u32::try_from(rounded).unwrap_or(u32::MAX))
        };
        Some([percent(speed.products, reference.products)?, percent(speed.steps, reference.steps)?])
    }
}

fn median_speed(speeds: &[Speed]) -> Option<Speed> {
    Some(Speed {
        products: median(speeds.iter().map(|speed| (speed.products, 1)))?,
        steps: median(speeds.iter().map(|speed| (speed.steps, 1)))?,
    })
}
