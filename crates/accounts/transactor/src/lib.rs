//! Sends transactions for one account while its user waits: simulates them, pays their gas, and explains a refusal.
//!
//! A [`Transactor`] joins an [`account::Account`] with a market. The tenant's client is built on it, and so are the
//! commands with which owners set up and manage their daemons. A running daemon uses the durable sender of `iono-chain`.

pub mod account;
pub mod allowance;
mod builder;
pub mod dollar_rates;
mod event;
pub mod key_folder;
pub mod local_account;
pub mod paymaster;
pub mod permit;
mod step;
mod transactor;
pub mod tx;
pub mod unsigned;

pub use self::builder::TransactorBuilder;
pub use self::event::AccountEvent;
pub use self::transactor::{FundsLock, Transactor};
