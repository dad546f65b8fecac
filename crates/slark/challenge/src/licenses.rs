//! Licenses of operators, and the draw of seats by their weight (SP-43, SP-46).

use std::collections::BTreeSet;

use alloy::primitives::U256;
use serde::{Deserialize, Serialize};

use crate::draw::Draw;

/// The number of license tiers.
const TIERS: usize = 6;
/// The trust tier of new providers, which every operator may challenge.
pub(crate) const LOWEST_TRUST_TIER: u8 = 7;
/// Operators from whose licenses seats are drawn at least.
const SEVERAL: usize = 3;

/// Number of licenses that an operator uses, by tier from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Licenses([u32; TIERS]);

impl Licenses {
    /// Reads six fields of 32 bits, tier 1 lowest.
    pub(crate) fn from_word(word: U256) -> Self {
        Self(std::array::from_fn(|tier| (word >> (32 * tier)).wrapping_to()))
    }
}

/// The licenses of an era, from which seats are drawn.
pub(crate) struct Electorate {
    /// Operators by tier, the highest first, with the weight up to and including them.
    operators: Vec<(u32, u64)>,
    /// Weight of all licenses of at least this tier, from 0.
    weights: [u64; TIERS + 1],
}

impl Electorate {
    pub(crate) fn new(licenses: &[(u32, Licenses)]) -> Self {
        let (mut operators, mut weights, mut sum) = (Vec::new(), [0; TIERS + 1], 0);
        for tier in (1..=TIERS).rev() {
            for (operator, Licenses(counts)) in licenses {
                let count = counts[tier - 1];
                if count != 0 {
                    sum += u64::from(count) * (8 + 2 * tier as u64);
                    operators.push((*operator, sum));
                }
            }
            weights[tier] = sum;
        }
        weights[0] = sum;
        Self { operators, weights }
    }

    /// The best trust tier, from this one on, that the licenses of several operators may challenge.
    pub(crate) fn with_several_operators(&self, trust_tier: u8) -> u8 {
        let has_several = |tier: &u8| {
            let mut allowed = self.operators.iter().take_while(|(_, up_to)| *up_to <= self.weight_for(*tier));
            let mut found = BTreeSet::new();
            allowed.any(|(operator, _)| found.insert(operator) && found.len() == SEVERAL)
        };
        (trust_tier..LOWEST_TRUST_TIER).find(has_several).unwrap_or(LOWEST_TRUST_TIER)
    }

    fn weight_for(&self, trust_tier: u8) -> u64 {
        self.weights[usize::from(LOWEST_TRUST_TIER.saturating_sub(trust_tier)).min(TIERS)]
    }

    /// Draws operators for a provider of a trust tier: licenses of tier k may challenge providers of tier 7 − k
    /// and worse. If there are none, all may. Empty without licenses.
    pub(crate) fn draw(&self, draw: &mut Draw, seats: usize, trust_tier: u8) -> Vec<u32> {
        let weight =
            Some(self.weight_for(trust_tier)).filter(|weight| *weight != 0).unwrap_or(self.weights[0]);
        if weight == 0 {
            return Vec::new();
        }
        let seat = || {
            let number = draw.below(weight);
            self.operators[self.operators.partition_point(|(_, up_to)| *up_to <= number)].0
        };
        std::iter::repeat_with(seat).take(seats).collect()
    }
}
