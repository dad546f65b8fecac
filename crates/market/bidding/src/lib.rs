//! Decides on which of the orders that it could serve a provider bids. No I/O.
//!
//! A bid costs gas, and reserves its machine until the order is decided. If every provider bid on every order, all hosts
//! with one GPU would go to the same order, and the others would get no bid. So each provider draws a lot for each order:
//!
//! - Its chance is set so that an order gets about five bids. It is learned from earlier orders of the same kind, and is
//!   higher for a provider whose offers would have won them.
//! - The bidding window has rounds. While an order has fewer than two bids, the chance grows from round to round.
//! - A provider that can serve only one of several orders waits for a random round, and takes the one with the fewest bids.
//!
//! No contract enforces this. A provider gains by following it, since it loses fewer bids.

mod audience;
mod bidder;
mod chance;
mod kind;
mod lost_bids;
mod lot;
mod window;

pub use audience::Audience;
pub use bidder::{AuctionResult, Bidder, Conditions, OpenOrder};
pub use kind::OrderKind;
pub use lost_bids::LostBids;
pub use window::BiddingWindow;

/// The number of bids that an order should get. With fewer, chance would leave too many orders without any.
const TARGET_BIDS: u32 = 5;
