//! Rents compute on Ionosphere: funds, quotes, orders and leases. `iono` and its portal are built on it.
//!
//! A [`keeper::LeaseKeeper`] rents a [`Manifest`]. A [`Client`] places single orders, and gives handles of an [`Order`]
//! or a [`Lease`]. Operations return typed results or an [`Error`], report progress as [`Event`]s, and can run in
//! `tokio::spawn`. The modules [`chain`] and [`tx`] reach the contracts directly. `docs/guides/client.md` is the manual.
//!
//! ```no_run
#![doc = include_str!("../examples/rent.rs")]
//! ```

pub mod abuse_ends;
mod builder;
mod client;
mod compose_features;
pub mod costs;
mod docker;
mod draft;
mod event;
#[cfg(test)]
mod fixtures;
pub mod funds;
mod image_fit;
pub mod images;
mod inspected_images;
pub mod keeper;
mod key_facts;
pub mod lease;
pub mod leases;
pub mod manifest;
pub mod market;
mod name;
pub mod network;
pub mod offers;
pub mod order;
mod prices;
mod probe;
mod reexports;
mod remote;
mod renewal_plan;
mod restorer;
mod ruled_out;
mod screening;
pub mod spending_keys;
pub mod store;
pub mod succession;

pub use alloy::primitives::{Address, B256, U256};
pub use alloy::signers::local::PrivateKeySigner;
pub use iono_bindings::AddressBook;
pub use iono_error::{Error, ErrorContext, ErrorKind, Result};
pub use iono_reader::amount::{Amount, AmountOrAll, ETHER_DECIMALS, HourlyRate, rounded_hourly};
pub use iono_transactor::dollar_rates::DollarRates;
pub use iono_transactor::local_account::LocalAccount;
pub use iono_transactor::{FundsLock, Transactor};

pub use self::builder::ClientBuilder;
pub use self::client::Client;
pub use self::event::{Event, Level};
pub use self::image_fit::CardFilter;
pub use self::lease::Lease;
pub use self::manifest::Manifest;
pub use self::order::{Order, OrderOptions, PendingOrder};
pub use self::reexports::*;
