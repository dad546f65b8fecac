//! Deploys and calls trusted functions on Ionosphere. `iono fn` and `iono db` are built on it, and
//! `docs/guides/functions.md` is the manual.
//!
//! Several providers, the *nodes*, run a function's code, and a result counts when more than two thirds of them
//! agree. A *budget* in the contract `FunctionBook` pays for the calls.
//!
//! | to | use |
//! |---|---|
//! | read a function's folder, build it, and try it without a chain | [`Project`] |
//! | deploy a project, or find a function | [`Functions`], made from an [`iono_client::Client`] |
//! | let providers renew its nodes | [`Functions::renewing`] |
//! | call over HTTP, without a transaction | [`Caller`] |
//! | call by a transaction | [`Function::request`] |
//! | fill a budget | [`Function::fill`] |
//! | see its nodes and calls | [`Function::summary`] |
//! | replace lost nodes, or end the function | [`Function::repair`], [`Function::close`] |
//!
//! A call that the nodes have answered returns a [`CallResult`], also if the function's code has failed.
//! [`CallResult::ok`] turns such a result into an error.
//!
//! ```no_run
#![doc = include_str!("../examples/call.rs")]
//! ```
//!
//! The modules [`contract`], [`definition`], [`manifest`], [`split`], [`standing`], [`trigger`] and [`wire`] have what
//! this client shares with the nodes. A program that only deploys and calls needs none of them.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod backing;
pub mod backlog;
mod budget;
mod caller;
mod close;
pub mod cost;
pub mod database;
mod deploy;
mod function;
mod gas_prices;
mod health;
pub mod interface;
mod leases;
mod life;
pub mod local;
pub mod manifest;
mod nodes;
mod placement;
mod project;
mod reexports;
mod rent_key;
pub mod reputation;
mod request;
mod result;
pub mod serve;
mod settings;
pub mod solidity;
pub mod starters;
pub mod summary;
mod verify;

pub use budget::{BudgetSummary, Spender};
pub use caller::Caller;
pub use close::Closed;
pub use deploy::{DeployOptions, Deployed};
pub use function::{Function, Functions, NodeRenewal};
pub use life::{FunctionLife, RenewingNodes};
pub use project::Project;
pub use reexports::*;
pub use result::CallResult;
pub use verify::VerifyInput;
