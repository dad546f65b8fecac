//! Anybody can offer storage, so always choosing the cheapest would give all copies to whoever asks for nothing. A
//! vault's holders are therefore drawn at random (SB-2).
//!
//! These rules say which providers may take part, and how likely each is to be chosen. A low cost, much free space and
//! a good uptime raise the chance. Each holder that the vault has in the same region lowers it.

use std::time::Duration;

use iono_primitives::ProviderId;
use iono_records::FundState;
use iono_storage_messages::Offer;
use iono_vault::{GRACE, MAX_PIECE_BYTES, Prices, choose};
use rand::Rng;

use super::member::MAX_COUNTED_FREE_BYTES;

const WORST_TIER: u8 = 7;
/// Least room of an offer that is considered, in bytes.
const MIN_OFFERED_BYTES: u64 = 8 * MAX_PIECE_BYTES as u64;
/// A former holder is not chosen again for this time. By then it has deleted the vault, and asks for no arrears.
const RETURN_AFTER: Duration = GRACE.saturating_mul(2);
/// The part of a holder's bytes that is taken to be read in a month, when offers are compared.
const MONTHLY_READ_PART: f64 = 0.25;
/// The chance falls with this power of the cost. A provider's profit is then highest at a third above its own costs.
const COST_EXPONENT: i32 = 4;
/// A cost below this part of the median gains nothing. Otherwise one person could get all copies by asking for nothing.
const MIN_PART_OF_MEDIAN_COST: f64 = 0.5;

/// A provider whose holder has made a usable offer.
#[derive(Debug, Clone)]
pub struct Candidate {
    /// The holder's prices and its room.
    pub offer: Offer,
    /// The region in the holder's record.
    pub region: u16,
    /// The provider's trust tier, from 1, the best, to 7. Providers earn a better tier by their uptime.
    pub trust_tier: u8,
}

impl Candidate {
    /// What a terabyte costs in a month, in the units of a price. It is never zero, so that it can divide.
    fn monthly_cost(&self) -> f64 {
        let Prices { storage, traffic } = self.offer.prices;
        (storage.0 as f64 + traffic.0 as f64 * MONTHLY_READ_PART).max(1.0)
    }

    fn weight(&self, regions: &[u16], median_cost: f64) -> f64 {
        let relative_cost = (self.monthly_cost() / median_cost).max(MIN_PART_OF_MEDIAN_COST);
        let price_factor = relative_cost.powi(-COST_EXPONENT);
        let space_factor = (self.offer.free.min(MAX_COUNTED_FREE_BYTES) as f64).sqrt();
        let uptime_factor = f64::from(1 + WORST_TIER.saturating_sub(self.trust_tier));
        let holders_in_region = regions.iter().filter(|region| **region == self.region).count();
        price_factor * space_factor * uptime_factor / (1 + holders_in_region) as f64
    }
}

/// Whether a provider has never held the vault, or was released long enough ago.
pub fn may_join(provider: ProviderId, view: &FundState) -> bool {
    view.channels_of(provider).all(|channel| {
        channel.closed && channel.closes_at.is_some_and(|closes_at| closes_at + RETURN_AFTER < view.now)
    })
}

/// Whether an offer has room, and is within the owner's ceiling.
pub fn is_usable(offer: &Offer, ceiling: Prices) -> bool {
    offer.prices.is_within(ceiling) && offer.free >= MIN_OFFERED_BYTES
}

/// Takes one of the candidates at random, by their weights. `regions` has the region of each of the vault's holders.
pub fn draw(candidates: &mut Vec<Candidate>, regions: &[u16], random: &mut impl Rng) -> Option<Candidate> {
    let mut costs: Vec<f64> = candidates.iter().map(Candidate::monthly_cost).collect();
    costs.sort_by(f64::total_cmp);
    let median_cost = *costs.get(costs.len() / 2)?;
    let weights = candidates.iter().map(|candidate| candidate.weight(regions, median_cost));
    let position = choose(weights.enumerate(), 1, random).pop()?;
    Some(candidates.swap_remove(position))
}

#[cfg(test)]
mod tests;
