//! Launches a market from a plan, says what one lacks, prepares the verification of its sources, and finds its address book
//! (docs/operating/deploy.md). The repository's Foundry script decides which transactions are missing; they are sent from here, with
//! the gas that the chain's node estimates.

// Each error says what failed and what to do; its kind is the exit code of `iono`.
#![allow(clippy::missing_errors_doc)]

mod addresses;
mod artifacts;
mod book_file;
mod check;
mod deployment;
mod first_state;
mod parameters;
mod plan;
mod preflight;
mod repository;
mod roles;
mod script;
mod standard_json;
mod verify;

pub use addresses::{book_before_deployment, find_book};
pub use book_file::{set_start_block, write_book};
pub use check::{Finding, MarketCheck, State, check};
pub use deployment::{Cost, Deployment, Options};
pub use plan::Plan;
pub use repository::Repository;
pub use roles::{Holder, Role};
pub use verify::{Compiled, Source, write_sources};
