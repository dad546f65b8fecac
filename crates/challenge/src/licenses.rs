//! Licenses of operators, and the draw of seats by their weight (SP-43, SP-46).

use alloy::primitives::U256;
use serde::{Deserialize, Serialize};

use crate::draw::Draw;

/// Number of tiers.
const TIERS: usize = 6;
/// The trust tier of new providers, which every operator may challenge.
const LOWEST_TRUST_TIER: u8 = 7;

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

    /// Draws operators for a provider of a trust tier: licenses of tier k may challenge providers of tier 7 − k
    /// and worse. If there are none, all may. Empty without licenses.
    pub(crate) fn draw(&self, draw: &mut Draw, seats: usize, trust_tier: u8) -> Vec<u32> {
        let lowest = usize::from(LOWEST_TRUST_TIER.saturating_sub(trust_tier)).min(TIERS);
        let weight = if self.weights[lowest] == 0 { self.weights[0] } else { self.weights[lowest] };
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
