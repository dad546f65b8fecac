//! Trusted functions: what their nodes and their users share, and the client behind `iono fn` and `iono db`.
//! docs/functions.md is the manual.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod budget;
mod caller;
mod close;
pub mod contract;
pub mod cost;
pub mod database;
pub mod definition;
mod deploy;
mod function;
pub mod local;
pub mod manifest;
mod nodes;
mod placement;
mod project;
pub mod reputation;
mod request;
mod result;
pub mod serve;
mod settings;
pub mod split;
pub mod standing;
pub mod starters;
pub mod summary;
pub mod trigger;
pub mod wire;

pub use budget::{BudgetSummary, Spender};
pub use caller::Caller;
pub use close::Closed;
pub use deploy::{DeployOptions, Deployed};
pub use function::{Function, Functions};
pub use project::Project;
pub use result::CallResult;
