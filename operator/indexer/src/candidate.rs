//! How likely a provider is to be chosen as a holder (SB-2).

use iono_vault::Endpoint;

/// No holder gains by stating more free bytes than this.
pub(crate) const MAX_COUNTED_FREE: u64 = 10 << 40;
const LOWEST_TIER: u8 = 7;

pub(crate) struct Candidate {
    pub(crate) provider: u32,
    pub(crate) endpoint: Endpoint,
    pub(crate) free: u64,
    pub(crate) region: u16,
    /// From 1 to 7; providers earn a better one by their uptime.
    pub(crate) trust_tier: u8,
}

impl Candidate {
    /// `regions` are those of the vault's holders.
    pub(crate) fn weight(&self, regions: &[u16]) -> f64 {
        let neighbours = regions.iter().filter(|region| **region == self.region).count();
        let uptime = 1 + LOWEST_TIER.saturating_sub(self.trust_tier);
        (self.free.min(MAX_COUNTED_FREE) as f64).sqrt() * f64::from(uptime) / (1 + neighbours) as f64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn space_uptime_and_another_region_count() {
        let endpoint: Endpoint = format!("{}@host:1", "ab".repeat(32)).parse().unwrap();
        let weight = |free, region, trust_tier| {
            Candidate { provider: 1, endpoint: endpoint.clone(), free, region, trust_tier }.weight(&[1, 1, 2])
        };
        let usual = weight(1 << 40, 3, 7);
        let others = [weight(4 << 40, 3, 7), weight(1 << 40, 3, 1), weight(1 << 40, 2, 7)];
        assert_eq!(others.map(|other| (100.0 * other / usual).round() as u32), [200, 700, 50]);
        assert!(weight(u64::MAX, 3, 7) <= weight(MAX_COUNTED_FREE, 3, 7));
    }
}
