//! The optional parts of a market: the exchange, committees with their cases, the council, and locked allocations.
//! docs/exchange.md and docs/committees.md are the manual. Amounts in arguments are whole tokens, such as `12.5`.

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
