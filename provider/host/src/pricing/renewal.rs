//! Decides whether a renewal is worth the gas that the provider pays for it.
//!
//! A bid spreads the provider's gas over the ordered time, and a renewal keeps the lease's rate. So a period that is as
//! long as the order brings that gas in again, and pays for its own transaction.

#[cfg(test)]
mod tests;

use std::time::Duration;

use alloy::primitives::U256;
use iono_bindings::LeaseWords;
use iono_primitives::Rate;
use iono_time::HOUR;

use super::gas::{BASIS_POINTS, CHARGED_TRANSACTIONS};
use super::{to_dollars, to_rate};
use crate::values::Dollars;

/// A renewal costs about as much as this many plain transactions.
const RENEWAL_TRANSACTIONS: u64 = 3;
/// The shortest renewal for which the provider bears a rise of the gas price. This bounds its loss in a day.
const MIN_PROTECTED_PERIOD: Duration = Duration::from_hours(1);
/// The provider bears a rise of the gas price until a renewal costs this many times what it earns. Beyond that it waits
/// for the price to fall.
const MAX_LOSS_MULTIPLE: u64 = 10;

/// What the gas of a whole lease costs. A renewal costs a fixed fraction of that.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LeaseGas {
    /// The cost at the present gas price.
    pub(crate) now: Dollars,
    /// What the bid has charged for the lease's gas; `None` if the owner charges no gas, or if that record is lost.
    pub(crate) charged: Option<Dollars>,
}

/// Why a provider does not send a renewal that is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Unprofitable {
    /// The tenant has chosen a period that does not pay for its gas.
    #[error("a period earns the provider ${earned}, and its gas costs ${gas}; choose a longer period")]
    ShortPeriod {
        /// The provider's share of the rent.
        earned: Dollars,
        /// What the transaction costs.
        gas: Dollars,
    },
    /// The period was long enough, but the gas price has risen very far.
    #[error(
        "a period earns the provider ${earned}, and its gas costs ${gas} at present; extend the lease yourself"
    )]
    DearGas {
        /// The provider's share of the rent.
        earned: Dollars,
        /// What the transaction costs.
        gas: Dollars,
    },
}

/// Checks a renewal by this period. The token's price is in 1e-8 dollars.
pub(crate) fn check(
    lease: &LeaseWords,
    period: Duration,
    token_price: u128,
    gas: LeaseGas,
) -> Result<(), Unprofitable> {
    let earned = provider_share(lease, period, token_price);
    let gas_now = part_of_renewal(gas.now);
    if earned >= gas_now {
        return Ok(());
    }
    let has_covered_gas_at_bid = gas.charged.is_none_or(|charged| earned >= part_of_renewal(charged));
    if period < MIN_PROTECTED_PERIOD || !has_covered_gas_at_bid {
        return Err(Unprofitable::ShortPeriod { earned, gas: gas_now });
    }
    // If the bid charged no gas, there is no earlier gas price to compare with, and the provider bears any rise.
    if gas.charged.is_some() && gas_now.0 > earned.0 * U256::from(MAX_LOSS_MULTIPLE) {
        return Err(Unprofitable::DearGas { earned, gas: gas_now });
    }
    Ok(())
}

/// The minimum price in a quote for a lease that renews: the rate at which one period pays for `gas`, but never more
/// than the lease's present rate. A quote leaves out the gas that the lease has already paid. Without this minimum, the
/// renewals after an update could earn less than their gas, and would stop.
pub(crate) fn min_price(lease: &LeaseWords, period_seconds: u32, token_price: u128, gas: Dollars) -> Rate {
    let own_seconds = U256::from(period_seconds) * U256::from(own_basis_points(lease));
    let hourly = gas.0.saturating_mul(U256::from(HOUR * BASIS_POINTS)).div_ceil(own_seconds.max(U256::ONE));
    let covering = to_rate(Dollars(hourly), token_price).unwrap_or(Rate::MAX);
    covering.min(lease.rate())
}

/// What a period of a lease earns the provider. A gateway leaves its light node's share out.
fn provider_share(lease: &LeaseWords, period: Duration, token_price: u128) -> Dollars {
    let rent = to_dollars(lease.rate(), token_price).0 * U256::from(period.as_secs()) / U256::from(HOUR);
    Dollars(rent * U256::from(own_basis_points(lease)) / U256::from(BASIS_POINTS))
}

fn own_basis_points(lease: &LeaseWords) -> u64 {
    BASIS_POINTS.saturating_sub(lease.fizz_share.into())
}

fn part_of_renewal(lease_gas: Dollars) -> Dollars {
    Dollars(lease_gas.0 * U256::from(RENEWAL_TRANSACTIONS) / U256::from(CHARGED_TRANSACTIONS))
}
