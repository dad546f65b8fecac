//! Which operator used a license in an era, and the license's part of its work (SP-47, SP-48).
//!
//! An operator's *work* in an era is measured by its seats, the votes on providers, that agreed with the majority. Its
//! licenses share that work by their weight. Its *accuracy* is the share of its seats that agreed, in basis points.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::Address;
use iono_bindings::ISlarkRegistry::ISlarkRegistryEvents as Event;
use iono_bindings::LicenseEra;
use iono_challenge::OperatorVotes;
use serde::{Deserialize, Serialize};

use crate::math::{BP, mul_div};

/// Work for a seat that agreed with the majority.
const WORK_PER_SEAT: u128 = 1_000_000;

#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
struct Use {
    owner: Address,
    /// The operator that uses the license; 0 for none.
    operator: u32,
    tier: u8,
}

impl Use {
    /// The license's weight by its tier. Seats are drawn by the same weight, so a tier's multiplier counts once.
    fn weight(self) -> u128 {
        8 + 2 * u128::from(self.tier)
    }
}

/// The use of all licenses, from the logs of `SlarkRegistry`.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Licenses {
    latest: BTreeMap<u32, Use>,
    /// Licenses that have changed, and are not in `history` yet. Only the `LicensesChanged` event that follows says
    /// from which era on a change counts.
    changed: BTreeSet<u32>,
    /// The use of each license, by license and by the first era in which it counts.
    history: BTreeMap<u32, BTreeMap<u32, Use>>,
}

impl Licenses {
    pub(crate) fn apply(&mut self, event: &Event) {
        match event {
            Event::LicenseOffered(e) => self.change(e.license.saturating_to()).owner = e.owner,
            Event::LicenseAccepted(e) => {
                let used = self.change(e.license.saturating_to());
                (used.operator, used.tier) = (e.operator.saturating_to(), e.tier.saturating_to());
            }
            Event::LicenseReleased(e) => self.change(e.license.saturating_to()).operator = 0,
            Event::TierChanged(e) => self.change(e.license.saturating_to()).tier = e.tier.saturating_to(),
            Event::LicensesChanged(e) => {
                for license in std::mem::take(&mut self.changed) {
                    self.history
                        .entry(license)
                        .or_default()
                        .insert(e.fromEra.saturating_to(), self.latest[&license]);
                }
            }
            _ => {}
        }
    }

    /// Records of the licenses whose operators had seats in an era. `max_accuracy` gives the highest accuracy that an
    /// operator's records may have because it responds slowly, or `None` if there is no limit.
    pub(crate) fn records<'a>(
        &self,
        era: u32,
        votes: impl Iterator<Item = &'a OperatorVotes>,
        max_accuracy: impl Fn(u32) -> Option<u16>,
    ) -> Vec<LicenseEra> {
        #[derive(Default)]
        struct Sums {
            seats: u128,
            agreeing: u128,
            weight: u128,
        }
        let mut operators: BTreeMap<u32, Sums> = BTreeMap::new();
        for votes in votes {
            let sums = operators.entry(votes.operator).or_default();
            sums.seats += u128::from(votes.seats);
            sums.agreeing += u128::from(votes.agreeing);
        }
        for (_, used) in self.uses(era) {
            operators.entry(used.operator).and_modify(|sums| sums.weight += used.weight());
        }
        let record = |(license, used): (u32, Use)| {
            let sums = operators.get(&used.operator)?;
            let work = mul_div(sums.agreeing * WORK_PER_SEAT, used.weight(), sums.weight) as u64;
            let accuracy = mul_div(BP, sums.agreeing, sums.seats) as u16;
            Some(LicenseEra {
                license,
                owner: used.owner,
                accuracy: max_accuracy(used.operator).map_or(accuracy, |most| accuracy.min(most)),
                work,
            })
        };
        self.uses(era).filter_map(record).collect()
    }

    pub(crate) fn used_by(&self, operator: u32, era: u32) -> impl Iterator<Item = u32> {
        self.uses(era).filter(move |(_, used)| used.operator == operator).map(|(license, _)| license)
    }

    fn uses(&self, era: u32) -> impl Iterator<Item = (u32, Use)> {
        self.history.iter().filter_map(move |(id, eras)| Some((*id, *eras.range(..=era).next_back()?.1)))
    }

    fn change(&mut self, license: u32) -> &mut Use {
        self.changed.insert(license);
        self.latest.entry(license).or_default()
    }
}
