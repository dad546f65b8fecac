//! The optional parts of a market: the exchange, committees with their cases, the council, and locked allocations.
//! `docs/guides/exchange.md` and `docs/guides/committees.md` are the manual.
//!
//! All operations are methods of [`Economy`], which acts for the account of an [`iono_client::Client`]. Amounts in
//! arguments are whole tokens, such as `"12.5"`. Most operations that send transactions return [`Sent`]: their result
//! with the receipts. Using a part that the market lacks is an error that names the part.
//!
//! | subject | begin with | types |
//! |---|---|---|
//! | swaps in the pool | [`Economy::exchange`], [`Economy::swap`] | [`exchange`] |
//! | limit orders | [`Economy::make_order`], [`Economy::fill_order`] | [`limit_orders`] |
//! | committees | [`Economy::committees`], [`Economy::delegate`] | [`committees`] |
//! | cases before them | [`Economy::file`], [`Economy::vote`], [`Economy::close`] | [`filing`], [`motions`] |
//! | the council | [`Economy::council`], [`Economy::vote_for`] | [`council`] |
//! | locked allocations | [`Economy::supply`], [`Economy::release`] | [`locks`] |
//!
//! ```no_run
#![doc = include_str!("../examples/buy_spon.rs")]
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod bonds;
pub mod committees;
pub mod council;
mod economy;
pub mod exchange;
pub mod filing;
pub mod limit_orders;
pub mod locks;
mod motion_text;
pub mod motions;
pub mod word;

pub use bonds::BondChange;
pub use economy::{Economy, Sent, part};
