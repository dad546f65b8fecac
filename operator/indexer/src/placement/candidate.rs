//! How likely a provider is to be chosen as a holder (SB-2).

use iono_vault::Endpoint;

/// No holder gains by stating more free bytes than this.
pub(crate) const MAX_COUNTED_FREE_BYTES: u64 = 10 << 40;
const WORST_TIER: u8 = 7;

/// A provider whose holder has made a usable offer.
pub(super) struct Candidate {
    pub(super) provider: u32,
    pub(super) endpoint: Endpoint,
    pub(super) free_bytes: u64,
    pub(super) region: u16,
    /// From 1, the best, to 7. Providers earn a better tier by their uptime.
    pub(super) trust_tier: u8,
}

impl Candidate {
    /// `regions` has the region of each of the vault's holders.
    pub(super) fn weight(&self, regions: &[u16]) -> f64 {
        let space_factor = (self.free_bytes.min(MAX_COUNTED_FREE_BYTES) as f64).sqrt();
        let uptime_factor = f64::from(1 + WORST_TIER.saturating_sub(self.trust_tier));
        let holders_in_region = regions.iter().filter(|region| **region == self.region).count();
        space_factor * uptime_factor / (1 + holders_in_region) as f64
    }
}

#[cfg(test)]
mod tests;
