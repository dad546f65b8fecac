//! The values that storage and the VPN both send and store. This crate does no I/O.
//!
//! - Every vault, holder, indexer, exit and pass has a [`SigningKey`], and others know it by its [`PublicKey`].
//! - An [`Endpoint`] says where a daemon listens and which key it must prove there.
//! - A [`Price`] is what a terabyte costs, and turns bytes into an amount of tokens.
//! - A [`FundState`] is a fund with its [`Channel`]s at one moment, and a [`PreciseAmount`] is money that it owes.
//! - [`encode`] and [`decode`] write and read a record with the version of its format.

mod amount;
mod channel;
mod encoding;
mod endpoint;
mod error;
mod failure;
mod fund;
mod keys;
mod price;
#[cfg(test)]
mod tests;

pub use self::amount::{PreciseAmount, TokenUnits};
pub use self::channel::{Channel, ChannelKey, Fund, FundSettings, SignedVoucher};
pub use self::encoding::{decode, encode};
pub use self::endpoint::Endpoint;
pub use self::error::FormatError;
pub use self::failure::{Failure, RequestError};
pub use self::fund::{FundState, TokenRate};
pub use self::keys::{PublicKey, SigningKey, derive_secret};
pub use self::price::{MONTH, Price, Prices};
