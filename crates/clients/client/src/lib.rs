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
pub mod account;
pub mod allowance;
mod amount;
pub mod chain;
mod client;
mod compose_features;
pub mod costs;
pub mod cpu_speeds;
mod docker;
mod dollar_rates;
mod draft;
pub mod earnings;
pub mod eras;
mod error;
mod event;
pub mod false_ends;
#[doc(hidden)]
pub mod files;
#[cfg(test)]
mod fixtures;
pub mod funds;
pub mod governance;
mod image_fit;
pub mod images;
mod inspected_images;
pub mod keeper;
mod key_facts;
mod key_folder;
pub mod lease;
pub mod leases;
pub mod licenses;
pub mod light_nodes;
mod local_account;
pub mod manifest;
pub mod market;
pub mod measurements;
mod name;
pub mod network;
pub mod offers;
pub mod order;
pub mod paymaster;
pub mod permit;
mod prices;
mod probe;
pub mod providers;
mod remote;
mod renewal_plan;
mod restorer;
pub mod rewards;
mod schemas;
mod screening;
pub mod seizures;
pub mod size;
pub mod slark;
pub mod spending_keys;
pub mod spon;
pub mod staking;
mod step;
pub mod store;
pub mod subnets;
pub mod succession;
pub mod time;
pub mod token;
pub mod tx;
pub mod unsigned;
pub mod whole_price;

pub use alloy::primitives::{Address, B256, U256};
pub use alloy::signers::local::PrivateKeySigner;
pub use iono_bindings::AddressBook;

pub use self::amount::{Amount, AmountOrAll, ETHER_DECIMALS, HourlyRate};
pub use self::client::{Client, ClientBuilder, FundsLock};
pub use self::dollar_rates::DollarRates;
pub use self::error::{Error, ErrorContext, ErrorKind, Result};
pub use self::event::{Event, Level};
pub use self::image_fit::CardFilter;
pub use self::lease::Lease;
pub use self::local_account::LocalAccount;
pub use self::manifest::Manifest;
pub use self::order::{Order, OrderOptions, PendingOrder};
