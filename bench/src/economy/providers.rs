//! How simulated providers behave. All figures here are assumptions.

use iono_bindings::ProviderEra;
use iono_rewards::math::SPON;
use rand::RngExt as _;
use rand::rngs::StdRng;

/// Part of the newcomers that register twice what they have.
const CHEATS: f64 = 0.03;
/// Chance in each era that a cheat fails three tasks in a row, each of 0 to 90% of its claim.
const CHEAT_FOUND: f64 = 0.088;
/// Price of a unit for an hour, of which the market's fees are a fifth.
const UNIT_PRICE: u128 = SPON / 50;

/// What does not change about a provider.
pub(super) struct Behaviour {
    pub(super) units: u32,
    pub(super) cheats: bool,
    /// From 0 for the best to 1.
    weakness: f64,
    attributes: u16,
    leased_percent: u128,
}

impl Behaviour {
    pub(super) fn random(rng: &mut StdRng) -> Self {
        let cheats = rng.random_bool(CHEATS);
        // 4 to 128 units, the small ones more often.
        let units = 4 << (rng.random_range(0..6).min(rng.random_range(0..6)) + u32::from(cheats));
        let (compute, connectivity, is_audited) =
            (1 + u16::from(units > 48), rng.random_range(1..=3_u16), rng.random_bool(0.2));
        Self {
            units,
            cheats,
            weakness: rng.random::<f64>().powi(2),
            attributes: compute | connectivity << 8 | u16::from(is_audited) << 11,
            leased_percent: rng.random_range(0..100_u128).saturating_sub(20),
        }
    }

    /// The record of an era, with a stake of so many wei.
    pub(super) fn era(&self, rng: &mut StdRng, tier: u8, stake: u128) -> ProviderEra {
        let down: u8 = if rng.random_bool(0.005 + 0.3 * self.weakness) { rng.random_range(1..=6) } else { 0 };
        let is_found = self.cheats && rng.random_bool(CHEAT_FOUND);
        let up = 24 - down - if is_found { 3 } else { 0 };
        let price = UNIT_PRICE * u128::from(self.units) * self.leased_percent / 100;
        ProviderEra {
            tier,
            attributes: self.attributes,
            capacity: self.units * 1_000,
            stake: (stake / SPON) as u32,
            rewardedHours: up - u8::from(up < 24),
            uptime: (10_000 * u32::from(up) / 24) as u16,
            completion: if rng.random_bool(0.2 * self.weakness) {
                rng.random_range(7_000..10_000)
            } else {
                10_000
            },
            responseMs: (400.0 * self.weakness) as u16 + rng.random_range(20..60),
            rating: 490 - (160.0 * self.weakness) as u16,
            fees: price * u128::from(24 - down) / 5,
            outages: u8::from(price == 0 && down > 1),
            deployedDownHours: if price == 0 { 0 } else { down },
            lostFees: price * u128::from(down),
            seized: if is_found { stake / 10 } else { 0 },
            ..ProviderEra::default()
        }
    }
}
