//! Applies the rules of [`money`](crate::money) to an indexer's records of its holders. An audit round learns their
//! [`terms`], counts their [`rent`], makes the [`payout`], and tops the [`collateral`] up.

pub mod collateral;
pub mod payout;
pub mod rent;
pub mod terms;
