//! Launches a market from a plan, says what one lacks, prepares the verification of its sources, and finds its address book
//! or its network file (docs/operating/deploy.md). The Foundry script `Deploy.s.sol` decides which transactions are missing; they are sent from
//! here, with the gas that the chain's node estimates. The compiled script is built in, so forge runs it without a compiler.
//!
//! The client signs as the deployer, and has the address book of [`book_for_launch`]:
//!
//! ```no_run
//! use std::path::Path;
//!
//! use iono_launch::{Contracts, Deployment, Options, Plan};
//!
//! # async fn launch(transactor: &iono_transactor::Transactor) -> iono_error::Result<()> {
//! let plan = Plan::read(Path::new("network.toml"))?;
//! let contracts = Contracts::find(None)?;
//! let out = Path::new("addresses.json");
//! let options = Options { plan: Some(&plan), is_devnet: false, contracts: &contracts, out };
//!
//! let deployment = Deployment::plan(transactor, options).await?;
//! println!("{} transactions are missing", deployment.cost.transactions);
//! let book = deployment.send(|step| println!("{step}")).await?;
//! println!("the escrow is at {}", book.escrow);
//! # Ok(()) }
//! ```

// Each error says what failed and what to do; its kind is the exit code of `iono`.
#![allow(clippy::missing_errors_doc)]

mod addresses;
mod artifacts;
mod book_file;
mod built_in;
mod check;
mod contracts;
mod deployment;
mod download;
mod first_state;
mod forge;
mod inspection;
mod network_file;
mod network_source;
mod parameters;
pub mod paymaster;
mod plan;
mod predecessor;
mod preflight;
mod replay;
mod roles;
mod script;
pub mod stages;
mod standard_json;
mod unfinished;
mod units;
mod value;
mod verify;

pub use addresses::{book_before_deployment, book_for_launch, chain_id, find_book, present_book, read_book};
pub use book_file::{set_start_block, write_book, write_network};
pub use check::{Finding, MarketCheck, State, check};
pub use contracts::Contracts;
pub use deployment::{Cost, Deployment, Options};
pub use inspection::{CodeComparison, Inspection, inspect};
pub use network_file::NetworkFile;
pub use network_source::find_network;
pub use plan::Plan;
pub use roles::{Holder, Role};
pub use value::{Origin, PlannedValue};
pub use verify::{Compiled, Source, write_sources};
