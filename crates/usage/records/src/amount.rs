//! The two units in which money is counted.

use std::iter::Sum;
use std::ops::{Add, AddAssign, Div, Mul, Sub};
use std::time::Duration;

use alloy_primitives::U256;
use serde::{Deserialize, Serialize};

#[cfg(test)]
mod tests;

/// An amount in the token's smallest unit, which channels and vouchers use. It is the chain's own type.
pub type TokenUnits = U256;

/// An amount in attotokens, which are 1e-18 whole tokens whatever decimals the token has. Rent is counted in this unit,
/// because an hour of it can be less than the token's smallest unit.
///
/// The chain's amounts are a `U256` in the token's smallest unit, and do not mix with this type.
/// [`FundState::units`](crate::FundState::units) and [`FundState::precise`](crate::FundState::precise) convert between
/// the two. The operators wrap around like those of `U256`, so an amount that a peer claims needs the saturating forms.
///
/// ```
/// # use iono_records::{PreciseAmount, TokenUnits};
/// let rent = PreciseAmount::ZERO + PreciseAmount::ZERO;
/// let voucher = TokenUnits::ZERO + TokenUnits::ZERO;
/// ```
///
/// ```compile_fail
/// # use iono_records::{PreciseAmount, TokenUnits};
/// let mixed = PreciseAmount::ZERO + TokenUnits::ZERO;
/// ```
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct PreciseAmount(U256);

impl PreciseAmount {
    /// No money.
    pub const ZERO: Self = Self(U256::ZERO);
    /// The largest amount.
    pub const MAX: Self = Self(U256::MAX);

    /// Makes an amount from a number that already counts in 1e-18 whole tokens.
    #[must_use]
    pub const fn from_attotokens(attotokens: U256) -> Self {
        Self(attotokens)
    }

    /// Returns the amount as a number of 1e-18 whole tokens.
    #[must_use]
    pub const fn attotokens(self) -> U256 {
        self.0
    }

    /// Whether the amount is zero.
    #[must_use]
    pub fn is_zero(self) -> bool {
        self.0.is_zero()
    }

    /// Adds `other`, and stops at [`Self::MAX`].
    #[must_use]
    pub fn saturating_add(self, other: Self) -> Self {
        Self(self.0.saturating_add(other.0))
    }

    /// Subtracts `other`, and stops at zero.
    #[must_use]
    pub fn saturating_sub(self, other: Self) -> Self {
        Self(self.0.saturating_sub(other.0))
    }

    /// Subtracts `other`, or returns `None` if `other` is larger.
    #[must_use]
    pub fn checked_sub(self, other: Self) -> Option<Self> {
        self.0.checked_sub(other.0).map(Self)
    }

    /// Returns `numerator / denominator` of the amount, rounded down.
    ///
    /// # Panics
    /// When `denominator` is zero.
    #[must_use]
    pub fn fraction(self, numerator: u128, denominator: u128) -> Self {
        Self(self.0 * U256::from(numerator) / U256::from(denominator))
    }

    /// Returns how much the amount buys of something of which `quantity` costs `cost`, rounded down. The result is
    /// `None` if `cost` is zero.
    #[must_use]
    pub fn buys(self, quantity: u128, cost: Self) -> Option<u128> {
        let bought = self.0.saturating_mul(U256::from(quantity)).checked_div(cost.0)?;
        Some(bought.saturating_to())
    }

    /// Returns for how long the amount lasts if each `period` costs `cost`, in the unit of `period` and rounded down.
    /// The result is `None` if `cost` is zero.
    #[must_use]
    pub fn lasts(self, period: u64, cost: Self) -> Option<u64> {
        let time = self.buys(period.into(), cost)?;
        Some(u64::try_from(time).unwrap_or(u64::MAX))
    }

    /// Returns for how long the amount lasts if each `period` costs `cost`, rounded down to whole seconds. The result
    /// is `None` if `cost` is zero.
    #[must_use]
    pub fn lasts_for(self, period: Duration, cost: Self) -> Option<Duration> {
        self.lasts(period.as_secs(), cost).map(Duration::from_secs)
    }
}

impl Add for PreciseAmount {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self(self.0 + other.0)
    }
}

impl AddAssign for PreciseAmount {
    fn add_assign(&mut self, other: Self) {
        self.0 += other.0;
    }
}

impl Sub for PreciseAmount {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self(self.0 - other.0)
    }
}

impl Sum for PreciseAmount {
    fn sum<I: Iterator<Item = Self>>(amounts: I) -> Self {
        amounts.fold(Self::ZERO, Add::add)
    }
}

impl Mul<u64> for PreciseAmount {
    type Output = Self;

    fn mul(self, factor: u64) -> Self {
        Self(self.0 * U256::from(factor))
    }
}

impl Div<u64> for PreciseAmount {
    type Output = Self;

    fn div(self, divisor: u64) -> Self {
        Self(self.0 / U256::from(divisor))
    }
}
