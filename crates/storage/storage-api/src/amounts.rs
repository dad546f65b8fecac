//! The two units in which holders and indexers count money.

use alloy::primitives::U256;

/// An amount in 1e-18 whole tokens. Rent is counted in this unit, because an hour of it can be less than the
/// token's smallest unit. [`FundView::units`](crate::FundView::units) converts it.
pub type PreciseAmount = U256;

/// An amount in the token's smallest unit, which channels and vouchers use.
/// [`FundView::precise`](crate::FundView::precise) converts it.
pub type TokenUnits = U256;
