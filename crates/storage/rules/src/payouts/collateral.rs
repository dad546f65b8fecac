//! Besides what a holder has earned, its channel has to hold *collateral*: a month's rent for its bytes (SB-7). These
//! rules find the channels that lack it, and how much to reserve for them.
//!
//! The rent is reckoned at the *nominal price*, a reference price that governance publishes on the chain, and not at
//! the holder's own. While the fund is too small for the collateral, uploads stop, but rent, reads and removals go on.

use alloy_primitives::U256;
use iono_records::{Channel, FundState, TokenUnits};
use iono_vault::Price;

use crate::holders::MemberMap;
use crate::money::channels::{MIN_RESERVE_CENTS, reservable};
use crate::money::shortage::share;

/// A channel whose limit does not cover its collateral.
pub struct Gap {
    /// The channel that lacks collateral.
    pub channel: Channel,
    missing: TokenUnits,
}

/// Finds what the channels of the holders that count lack.
pub fn gaps(members: &MemberMap, nominal_price: Price, view: &FundState) -> Vec<Gap> {
    let mut gaps = Vec::new();
    for (provider, member) in members {
        let channel =
            view.channels_of(*provider).find(|channel| Some(channel.key.salt) == member.account.salt);
        let Some(channel) = channel else { continue };
        if !member.health().counts() || !channel.is_lasting() {
            continue;
        }
        let collateral = view.units(view.cost(nominal_price, member.bytes));
        let missing = missing(collateral, view.units(member.account.earned), channel.limit);
        if !missing.is_zero() {
            gaps.push(Gap { channel: channel.clone(), missing });
        }
    }
    gaps
}

/// What the fund's free money lacks for the gaps. Uploads stop unless it is zero.
pub fn shortfall(gaps: &[Gap], view: &FundState) -> TokenUnits {
    let all_missing: TokenUnits = gaps.iter().map(|gap| gap.missing).sum();
    all_missing.saturating_sub(view.fund.free)
}

/// By how much the channel of each gap is raised now, if there is no [`shortfall`].
pub fn raises(gaps: &[Gap], view: &FundState) -> Vec<TokenUnits> {
    // Rent comes first, so collateral takes at most half of what can be reserved.
    let budget = reservable(view) / U256::from(2);
    raises_for(gaps, budget, view.cents(MIN_RESERVE_CENTS))
}

/// By how much a channel's limit has to rise to cover the collateral beside what the holder has earned.
fn missing(collateral: TokenUnits, earned: TokenUnits, limit: TokenUnits) -> TokenUnits {
    (earned + collateral).saturating_sub(limit)
}

/// By how much each channel is raised. They share a small `budget`, and none is raised by less than `min_raise`.
fn raises_for(gaps: &[Gap], budget: TokenUnits, min_raise: TokenUnits) -> Vec<TokenUnits> {
    let mut wanted = Vec::new();
    for gap in gaps {
        // With a tenth more than it needs, the channel does not take a transaction after each payment.
        let needed_unspent = gap.channel.limit - gap.channel.paid + gap.missing;
        wanted.push(min_raise.max(gap.missing + needed_unspent / U256::from(10)));
    }
    // A part below the minimum is not worth the gas of a transaction, so its channel waits.
    let parts = share(budget, &wanted).into_iter();
    parts.map(|part| if part < min_raise { TokenUnits::ZERO } else { part }).collect()
}

#[cfg(test)]
mod tests;
