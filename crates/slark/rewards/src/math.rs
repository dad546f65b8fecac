//! Rewards and penalties of a provider's era; the same results as `RewardMath.sol` and `RewardIndex.sol`.

use alloy_primitives::U256;
use iono_bindings::{EraRules, ProviderEra};
use iono_primitives::attributes::ORDINAL;

/// Wei of a SPON.
pub const SPON: u128 = 1_000_000_000_000_000_000;
/// Basis points of a whole.
pub const BP: u128 = 10_000;
/// Binary places of a reward per share.
const PRECISION: usize = 96;

/// `value` × `part` ÷ `whole`, rounded down; 0 if `whole` is 0.
#[must_use]
pub fn mul_div(value: u128, part: u128, whole: u128) -> u128 {
    (U256::from(value) * U256::from(part)).checked_div(U256::from(whole)).unwrap_or_default().saturating_to()
}

/// Multiplier of the trust tier, and the sum of those of the attribute tiers, in hundredths.
#[must_use]
pub fn multipliers(rules: &EraRules, record: &ProviderEra) -> (u128, u128) {
    let of_tier = |table: &[u16], tier: u32| {
        tier.checked_sub(1).and_then(|index| table.get(index as usize)).map_or(0, |entry| u128::from(*entry))
    };
    let tables: [&[u16]; 4] = [&rules.compute, &rules.disk, &rules.gpu, &rules.connectivity];
    let tiers = ORDINAL.map(|(_, shift, mask)| u32::from(record.attributes) >> shift & mask);
    let attributes = tables.into_iter().zip(tiers).map(|(table, tier)| of_tier(table, tier));
    (of_tier(&rules.trust, record.tier.into()), attributes.sum())
}

/// Thousandths of units that are proven and that the stake covers.
#[must_use]
pub fn rewarded_capacity(rules: &EraRules, record: &ProviderEra) -> u128 {
    mul_div(record.stake.into(), 1_000, rules.stakePerUnit.into()).min(record.capacity.into())
}

/// Liveness reward of an hour in wei, before the budget's limit. A trust tier whose multiplier is 0 earns nothing.
#[must_use]
pub fn hourly(rules: &EraRules, record: &ProviderEra) -> u128 {
    match multipliers(rules, record) {
        (0, _) => 0,
        (trust, attributes) => {
            // The capacity is in thousandths, the multipliers are in hundredths and a gwei has 10⁹ wei, which leaves
            // 10⁴.
            rewarded_capacity(rules, record) * (trust + attributes) * u128::from(rules.hourlyGwei) * 10_000
        }
    }
}

/// Liveness reward of the era, before the budget's limit.
#[must_use]
pub fn liveness(rules: &EraRules, record: &ProviderEra) -> u128 {
    hourly(rules, record) * u128::from(record.rewardedHours)
}

/// Bonus for fees, before the budget's limit.
#[must_use]
pub fn bonus(rules: &EraRules, record: &ProviderEra) -> u128 {
    if multipliers(rules, record).0 == 0 {
        return 0;
    }
    let part = u32::from(rules.bonusBp) + standards(record) * u32::from(rules.complianceBp);
    mul_div(record.fees, part.into(), BP)
}

/// Penalty for downtime, up to a share of the `slashable` stake. `hour` is the liveness reward of an hour within the
/// budget. Each outage without leases costs one such reward. The hours offline with leases (`deployed`) cost their
/// rewards, or the leases' price for them if that is more.
#[must_use]
pub fn penalty(rules: &EraRules, record: &ProviderEra, hour: u128, slashable: u128) -> u128 {
    let deployed = (hour * u128::from(record.deployedDownHours)).max(record.lostFees);
    (hour * u128::from(record.outages) + deployed).min(mul_div(slashable, rules.maxPenaltyBp.into(), BP))
}

/// The reporters' share of a slash that harmed no tenant.
#[must_use]
pub fn reporter_share(rules: &EraRules, slashed: u128) -> u128 {
    mul_div(slashed, rules.reporterBp.into(), BP).min(u128::from(rules.reporterCap) * SPON)
}

/// A staker's part of an era's `reward`, from which the commission is taken already. The staker has `held` of all
/// `shares` of the stake.
#[must_use]
pub fn staker_share(reward: u128, held: u128, shares: u128) -> u128 {
    let per_share = (U256::from(reward) << PRECISION).checked_div(U256::from(shares)).unwrap_or_default();
    ((per_share * U256::from(held)) >> PRECISION).saturating_to()
}

/// Number of attested standards of compliance.
pub(crate) fn standards(record: &ProviderEra) -> u32 {
    (record.attributes >> 11 & 7).count_ones()
}
