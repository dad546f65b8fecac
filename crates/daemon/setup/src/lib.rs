//! What `provider setup`, `matchmaker setup` and `slark setup` share. Each of them goes through these steps:
//!
//! | step | with |
//! |---|---|
//! | find the market, and open the owner's key | [`Setup::begin`] |
//! | write a configuration with detected values, unless the owner has one | [`Setup::take_draft`], [`Setup::write_configuration`] |
//! | make the daemon's keys | [`Setup::hot_key`], [`Setup::bls_key`] |
//! | say what has to be funded, or send the hot key its gas money | [`Setup::fund`] |
//! | register and stake | [`Setup::transactor`], and [`operator`] for the daemons that have a BLS key |
//! | print the result | [`Setup::report`] |
//!
//! A setup keeps no record of its progress. Each run reads the files and the chain and does what is missing, so it can
//! be interrupted anywhere. The owner's key is only ever in memory, and an [`Owner`] can also sign elsewhere.

// Each error is a message for the owner that says what failed and what to do.
#![allow(clippy::missing_errors_doc)]

mod args;
mod config_file;
mod draft;
mod funding;
mod market;
pub mod network;
pub mod operator;
mod owner;
mod report;
mod setup;

pub use args::{OwnerArgs, SetupArgs};
pub use config_file::Program;
pub use draft::Draft;
pub use funding::{Costs, Payment};
pub use owner::{Owner, send_ether};
pub use report::{Report, print_done, with_hint};
pub use setup::Setup;
