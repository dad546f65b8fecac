//! The two units in which holders and indexers count money.

use alloy::primitives::U256;
pub use iono_metered::PreciseAmount;

/// An amount in the token's smallest unit, which channels and vouchers use. It is the chain's own type.
/// [`FundView::precise`](crate::FundView::precise) converts it to a [`PreciseAmount`].
pub type TokenUnits = U256;
